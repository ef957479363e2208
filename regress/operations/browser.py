"""A headless Chromium that shows one origin, for tests of the web UI."""
import json
import os
import shutil
import tempfile
import urllib.parse

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from claims import Failed, check, wait_for

FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
         "--window-size=1360,900")
PATIENCE = 30


def installed(program):
    path = shutil.which(program)
    check(path, program, "is not on PATH")
    return path


class Browser:
    def __init__(self, origin):
        self.origin = origin
        self.profile = tempfile.TemporaryDirectory(prefix="skaidb-chromium.")
        options = webdriver.ChromeOptions()
        options.binary_location = installed("chromium")
        for flag in FLAGS + ("--user-data-dir=" + self.profile.name,):
            options.add_argument(flag)
        # Chromium refuses some ports, such as 10080, that a test cluster can draw.
        port = urllib.parse.urlsplit(origin).port
        options.add_argument("--explicitly-allowed-ports=" +
                             ",".join(map(str, range(port - 40, port + 40))))
        if os.geteuid() == 0:
            options.add_argument("--no-sandbox")
        options.ignore_local_proxy_environment_variables()
        options.set_capability("goog:loggingPrefs",
                               {"browser": "ALL", "performance": "ALL"})
        self.driver = webdriver.Chrome(
            service=Service(installed("chromedriver")), options=options)

    def close(self):
        self.driver.quit()
        self.profile.cleanup()

    def script(self, code, *args):
        return self.driver.execute_script(code, *args)

    def texts(self, selector):
        """The visible text of each matching element, read at one instant."""
        return self.script("return [...document.querySelectorAll("
                           "arguments[0])].map((e) => e.innerText ?? "
                           "e.textContent)", selector)

    def wait(self, condition, what):
        try:
            return wait_for(condition, PATIENCE, what)
        except Failed as e:
            raise Failed("%s; the page shows: %r"
                         % (e, self.texts("body")[0][:3000])) from None

    def sees(self, selector, *words):
        """Waits for an element that has all the words, and returns its text."""
        return self.wait(
            lambda: [text for text in self.texts(selector)
                     if all(word in text for word in words)],
            "%s has %r" % (selector, words))[0]

    def find(self, selector):
        return self.wait(
            lambda: self.driver.find_elements(By.CSS_SELECTOR, selector),
            "there is " + selector)[0]

    def click(self, selector, label):
        def attempt():
            try:
                for e in self.driver.find_elements(By.CSS_SELECTOR, selector):
                    if e.text == label and e.is_enabled():
                        e.click()
                        return True
            except StaleElementReferenceException:
                pass
            return False
        self.wait(attempt, "%s %r can be clicked" % (selector, label))

    def type(self, selector, *keys):
        field = self.find(selector)
        field.clear()
        field.send_keys(*keys)

    def errors(self):
        """Warnings and errors in the browser's console since the last call,
        except for HTTP requests that failed."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] in ("WARNING", "SEVERE")
                and entry["source"] != "network"]

    def requests(self):
        """The URLs that pages of the origin requested since the last call."""
        events = (json.loads(entry["message"])["message"]
                  for entry in self.driver.get_log("performance"))
        return [e["params"]["request"]["url"] for e in events
                if e["method"] == "Network.requestWillBeSent"
                and e["params"]["documentURL"].startswith(self.origin)]
