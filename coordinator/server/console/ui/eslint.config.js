// Run by scripts/lint.sh eslint.
import reactHooks from "eslint-plugin-react-hooks";
import typescript from "typescript-eslint";

const HTML_SINKS = "/^(innerHTML|outerHTML|dangerouslySetInnerHTML|insertAdjacentHTML|setHTMLUnsafe|createContextualFragment|srcdoc|srcDoc)$/";

export default [
  { ignores: ["src/schema.d.ts"] },
  ...typescript.configs.recommendedTypeChecked,
  {
    languageOptions: { parserOptions: { project: "./tsconfig.json" } },
    plugins: { "react-hooks": reactHooks },
    rules: {
      "eqeqeq": ["error", "always", { null: "ignore" }],
      "no-eval": "error",
      "no-restricted-syntax": ["error", {
        selector: `:matches(Identifier[name=${HTML_SINKS}], JSXIdentifier[name=${HTML_SINKS}], Literal[value=${HTML_SINKS}])`,
        message: "Paths, data and names come from users. Render them as text, never as HTML.",
      }],
      "react-hooks/exhaustive-deps": "error",
      "react-hooks/rules-of-hooks": "error",
    },
  },
];
