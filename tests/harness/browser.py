"""Headless Chromium for the console's tests. Elements are found as a user finds them: by role, label or text."""
import functools
import json
import os
import shutil
import tempfile
import time
import urllib.parse

from selenium import webdriver
from selenium.common import exceptions
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.select import Select

__all__ = ["NARROW", "WIDE", "Browser", "Keys", "checked"]

WIDE, NARROW = (1360, 860), (390, 844)
DEADLINE_SECONDS = 60
FLAGS = [
    "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-software-rasterizer", "--disable-dev-shm-usage", "--no-first-run",
    "--no-proxy-server", "--disable-background-networking", "--disable-component-update", "--disable-default-apps", "--disable-sync",
    "--disable-extensions", "--disable-breakpad", "--disable-smooth-scrolling", "--force-prefers-reduced-motion", "--lang=en-US",
    "--disable-features=Translate,OptimizationHints,MediaRouter,AutofillServerCommunication,NetworkTimeServiceQuerying",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
]
ROLES = {
    "button": "button, summary", "cell": "td", "checkbox": "input[type=checkbox]", "combobox": "select", "dialog": "dialog",
    "heading": "h1, h2, h3, h4", "link": "a[href]", "list": "ul, ol", "listitem": "li", "main": "main", "navigation": "nav",
    "radio": "input[type=radio]", "region": "section[aria-label], section[aria-labelledby]", "row": "tr", "status": "output",
    "table": "table", "textbox": "textarea, input:not([type=checkbox], [type=radio])", "field": "input, textarea, select",
}
# The page may render again between finding an element and using it.
REPLACED = (exceptions.StaleElementReferenceException, exceptions.ElementNotInteractableException,
            exceptions.ElementClickInterceptedException)
FIND = """
const [steps] = arguments;
const plain = (text) => text.replace(/\\s+/g, " ").trim();
const labelText = (label) => [...label.childNodes].filter((n) => !n.matches?.("select, textarea")).map((n) => n.textContent).join(" ");
const nameOf = (e) => plain(e.getAttribute("aria-label") ?? document.getElementById(e.getAttribute("aria-labelledby"))?.textContent ??
                            (e.labels?.length ? labelText(e.labels[0]) : (e.caption ?? e).innerText));
// The topmost one has the focus.
const modal = document.activeElement?.closest("dialog:modal") ?? document.querySelector("dialog:modal");
let found = [document];
for (const [selector, name] of steps) {
  found = found.flatMap((e) => [...e.querySelectorAll(selector)]).filter((e) => e.checkVisibility() && (!modal || modal.contains(e)));
  if (name === null) continue;
  const exact = found.filter((e) => nameOf(e) === name);
  found = exact.length ? exact : found.filter((e) => nameOf(e).includes(name));
}
"""


def _step(role, name=None):
    return [f"[role={role}], {ROLES[role]}" if role in ROLES else f"[role={role}]", name]


class Browser:
    """One browser with one tab. Every action waits until its element exists, is visible and is enabled.

    A `name` is an element's label or text: an exact match if there is one, and otherwise a part. `within` is a (role, name) pair.
    While a modal dialog is open, only its elements are found.
    """

    def __init__(self):
        self._home = tempfile.TemporaryDirectory(prefix="synod-browser-", ignore_cleanup_errors=True)
        self.downloads = os.path.join(self._home.name, "downloads")
        self._origins = set()
        options = webdriver.ChromeOptions()
        options.binary_location = self._program("chromium")
        for flag in [*FLAGS, f"--user-data-dir={self._home.name}/profile"]:
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        options.set_capability("unhandledPromptBehavior", "dismiss and notify")
        options.add_experimental_option("perfLoggingPrefs", {"enableNetwork": True, "enablePage": False})
        options.add_experimental_option("prefs", {"download.default_directory": self.downloads, "credentials_enable_service": False,
                                                  "profile.password_manager_leak_detection": False})
        options.ignore_local_proxy_environment_variables()
        environment = {**os.environ, "HOME": self._home.name, "TZ": "UTC"}
        self.driver = webdriver.Chrome(service=Service(self._program("chromedriver"), env=environment), options=options)
        self.driver.get("about:blank")
        self.driver.get_log("performance")
        self.driver.get_log("browser")
        self.resize(WIDE)
        self.color_scheme("light")

    @staticmethod
    def _program(name):
        path = shutil.which(name)
        if path is None:
            raise AssertionError(f"{name} is not installed; run scripts/packages.sh")
        return path

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self.driver.quit()
        finally:
            self._home.cleanup()

    def open(self, server, path="/ui/", /, **query):
        """Loads a page of a server: anything that has an admin_port."""
        origin = f"http://127.0.0.1:{server.admin_port}"
        self._origins.add(origin)
        self.driver.get(origin + path + ("?" + urllib.parse.urlencode(query) if query else ""))

    def reload(self):
        self.driver.refresh()

    def back(self):
        self.driver.back()

    def location(self):
        """The path and the query parameters of the page's URL."""
        url = urllib.parse.urlsplit(self.driver.current_url)
        return url.path, dict(urllib.parse.parse_qsl(url.query))

    def resize(self, size):
        self.size = size
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                    {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})

    def color_scheme(self, scheme):
        """`scheme` is "light" or "dark"."""
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def screenshot(self, file):
        self.driver.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")
        os.makedirs(os.path.dirname(os.path.abspath(file)), exist_ok=True)
        with open(file, "wb") as output:
            output.write(self.driver.get_screenshot_as_png())

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def wait(self, condition, what, seconds=DEADLINE_SECONDS):
        """The first true value of `condition()`."""
        deadline, pause = time.monotonic() + seconds, 0.02
        while True:
            try:
                if value := condition():
                    return value
            except REPLACED:
                pass
            if time.monotonic() > deadline:
                raise AssertionError(f"timed out waiting for {what} at {self.driver.current_url}, which shows:\n{self.text()[:3000]}")
            time.sleep(pause)
            pause = min(2 * pause, 0.25)

    def _query(self, result, role, name, within):
        return self.script(f"{FIND} return {result};", [*([_step(*within)] if within else []), _step(role, name)])

    def all(self, role, name=None, within=None):
        """The visible elements, without waiting."""
        return self._query("found", role, name, within)

    def texts(self, role, name=None, within=None):
        """The texts of the visible elements at one instant, without waiting."""
        return self._query("found.map((e) => plain(e.innerText))", role, name, within)

    def rows(self, table=None):
        """The texts of the cells in a table's body at one instant, without waiting."""
        cells = "[...row.cells].map((cell) => plain(cell.innerText))"
        return self._query(f"found.flatMap((table) => [...table.querySelectorAll(':scope > tbody > tr')].map((row) => {cells}))",
                           "table", table, None)

    def find(self, role, name=None, within=None):
        return self.wait(lambda: self.all(role, name, within), f"the {role} {name!r}")[0]

    def _use(self, action, role, name, within):
        def attempt():
            found = self._query("found.find((e) => !e.disabled)", role, name, within)
            return found and [action(found)]
        return self.wait(attempt, f"the {role} {name!r} to be usable")[0]

    def click(self, role, name=None, within=None):
        self._use(lambda element: element.click(), role, name, within)

    def fill(self, label, text, *keys):
        """Replaces the text of a field by typing, and then presses `keys`."""
        self._use(lambda field: field.send_keys(Keys.CONTROL, "a", Keys.NULL, text or Keys.DELETE, *keys), "field", label, None)

    def choose(self, label, option):
        """Selects the option with this text."""
        self._use(lambda field: Select(field).select_by_visible_text(option), "combobox", label, None)

    def value(self, label):
        return self._use(lambda field: field.get_property("value"), "field", label, None)

    def press(self, *keys):
        """Sends keys to the element that has the focus."""
        ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    def focused(self):
        """The accessible name of the element that has the focus."""
        return self.driver.switch_to.active_element.accessible_name

    def tab_to(self, name, limit=80):
        """Presses Tab until the element with this accessible name has the focus."""
        for _ in range(limit):
            if self.focused() == name:
                return
            self.press(Keys.TAB)
        raise AssertionError(f"{limit} presses of Tab did not reach {name!r}")

    def text(self):
        return self.script("return document.body.innerText")

    def see(self, text, within=None):
        """Waits until the page, or the element (role, name), shows `text`."""
        self.wait(lambda: text in (" ".join(self.texts(*within)) if within else self.text()), f"the text {text!r}")

    def see_no(self, text, within=None):
        self.wait(lambda: text not in (" ".join(self.texts(*within)) if within else self.text()), f"the text {text!r} to disappear")

    def overflows(self):
        """Whether the page as a whole scrolls sideways."""
        return self.script("return document.documentElement.scrollWidth > document.documentElement.clientWidth")

    def check(self):
        """Fails if there was a script error, a policy violation, a dialog or a request to another origin since the last check.

        Returns the URLs that were requested. An open alert() makes any command fail, so the first line is the check for dialogs.
        """
        self.script("return 0")
        # The browser logs every failed request, and the tests provoke those of the API.
        problems = [entry["message"] for entry in self.driver.get_log("browser")
                    if entry["level"] == "SEVERE" and not (entry.get("source") == "network" and "/api/v1/" in entry["message"])]
        events = (json.loads(entry["message"])["message"] for entry in self.driver.get_log("performance"))
        urls = [event["params"]["request"]["url"] for event in events if event["method"] == "Network.requestWillBeSent"]
        own = ("data:", "chrome:", *(f"{prefix}{origin}/" for origin in self._origins for prefix in ("", "blob:")))
        problems += [f"a request to {url}" for url in urls if not url.startswith(own)]
        if problems:
            raise AssertionError("the browser reported:\n" + "\n".join(problems))
        return urls


def checked(test):
    """Makes `test(state)` end with `state.browser.check()`."""
    @functools.wraps(test)
    def run(state):
        test(state)
        state.browser.check()
    return run
