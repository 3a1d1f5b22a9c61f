import "./styles/theme.css";
import "./styles/components.css";
import "./styles/frame.css";

import { render } from "preact";

import { App } from "./frame/App";

render(<App />, document.getElementById("app") ?? document.body);
