"""Debian's Chromium, headless, and clients that give a page something to show."""

import base64
import json
import random
import threading
import urllib.request

from selenium import webdriver
from selenium.webdriver.chrome.service import Service

from harness import wait_for


def url_of(cluster, name="r1"):
    return f"http://127.0.0.1:{cluster.endpoints()[name][1] + 1000}/"


def fetch(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=20) as response:
        return response.read()


def fetch_json(url):
    return json.loads(fetch(url))


class Browser(webdriver.Chrome):
    """Use as a context manager."""

    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        # Chromium's sandbox does not run as root. It sees our page alone, and reaches no other host.
        for option in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                       "--hide-scrollbars", "--no-proxy-server",
                       "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
            options.add_argument(option)
        options.ignore_local_proxy_environment_variables()
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        super().__init__(service=Service("/usr/bin/chromedriver"), options=options)
        self.look(1600, "light")

    def look(self, width, scheme, height=1000):
        self.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                             {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})
        self.execute_cdp_cmd("Emulation.setEmulatedMedia",
                             {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def open(self, url):
        self.get(url)
        self.expect("#source", "cluster")

    def find(self, selector):
        return self.find_element("css selector", selector)

    def count(self, selector):
        return self.execute_script("return document.querySelectorAll(arguments[0]).length", selector)

    def text(self, selector):
        """What can be seen of it, with single spaces."""
        return " ".join(self.execute_script(
            "const it = document.querySelector(arguments[0]); return it?.checkVisibility() ? it.innerText : ''",
            selector).split())

    def expect(self, selector, text, seconds=30):
        try:
            wait_for(f"{text!r} in {selector}", lambda: text in self.text(selector), seconds, every=0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.text('body')} {self.errors()}") from None

    def errors(self):
        """Of the console, since the last call."""
        return [entry["message"] for entry in self.get_log("browser") if entry["level"] in ("WARNING", "SEVERE")]

    def save_picture(self, path, down_to="body", only=None):
        clip = self.execute_script("return {x: 0, y: 0, width: innerWidth, scale: 1, height: scrollY + 10 + "
                                   "document.querySelector(arguments[0]).getBoundingClientRect().bottom}", down_to)
        if only:
            clip.update(self.find(only).rect)
        taken = self.execute_cdp_cmd("Page.captureScreenshot", {"clip": clip, "captureBeyondViewport": True})
        with open(path, "wb") as file:
            file.write(base64.b64decode(taken["data"]))


def use_as_cache(client, reads):
    """Reads of which the misses are stored, on 40 MB of values."""
    for _ in range(reads // 50):
        keys = [f"private:{int(random.random() ** 3 * 10_000)}" for _ in range(50)]
        found = client.pipeline([("GET", key) for key in keys])
        client.pipeline([("SET", key, random.randbytes(4000)) for key, value in zip(keys, found) if value is None])


class Traffic:
    """Reads and writes of `keys` keys, a lock and two clients that wait for it. Use as a context manager."""

    def __init__(self, cluster, keys, batch):
        self.cluster, self.keys, self.batch = cluster, keys, batch
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        draw = random.Random(1)
        with self.cluster.client() as client, self.cluster.client() as other:
            while not self.done.wait(0.05):
                keys = [f"private:{int(draw.random() ** 4 * self.keys)}" for _ in range(self.batch)]
                client.pipeline([("SET", key, "private" * 300) if draw.random() < 0.2 else ("GET", key)
                                 for key in keys])
                for waiter in (client, other):
                    waiter.pipeline([("SET", "lock:private", draw.random(), "NX")])

    def __enter__(self):
        with self.cluster.client() as client:
            client.call("SET", "lock:private", "a")
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.thread.join()
