"""Serves the page of a real process with the status of 200 made-up members, whose names have 64 odd characters."""

import http.server
import json
import random
import threading

from browser import fetch, fetch_json

ODD = ['<img src=x onerror="alert(1)">', "</script>&amp;'`${x}", "W", "\u202eשלום", "节点😀", "__proto__ \\"]
NAMES = [(f"{i:03}" + ODD[i % len(ODD)] * 64)[:64] for i in range(200)]
DEAD = 150  # its index


class LargeCluster(http.server.ThreadingHTTPServer):
    """Each slot has a chain of its own. While `changes`, so does each answer. Use as a context manager: `url`."""

    def __init__(self, real_url):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/"
        self.page = fetch(real_url)
        self.status = fetch_json(real_url + "status.json?compact")
        self.columns = fetch_json(real_url + "history.json")["columns"]
        self.draw = random.Random(1)
        self.changes = False
        like = self.status["members"][0]
        self.status["members"] = [{**like, "id": i + 1, "name": name, "host": f"10.0.0.{i}", "zone": name, "slots": 246,
                                   "head_slots": 82, "reads": {"count": 9, "mean_us": i}}
                                  for i, name in enumerate(NAMES)]
        self.status["members"][DEAD].update(state="absent", lease_ms=0)
        self.status["copies"] = 3
        self.status["hot_slots"] = [{"slot": i, "busy_us_per_s": 900, "head": NAMES[i]} for i in range(10)]
        for process, name in zip(self.status["routers"] + self.status["coordinators"], NAMES):
            process.update(name=name, host=name)
        self.status["runs"] = [n for _ in range(16384) for n in (1, 3, *self.draw.sample(range(1, 201), 3), 0)]
        threading.Thread(target=self.serve_forever).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def load(self):
        return {**{column: self.draw.randrange(50000, 90000) for column in self.columns[1:]}, "memory_max": 100000}

    def answer(self, path):
        if path == "/history.json":
            return {"columns": self.columns, "lines": [
                {"name": name, "points": [[age, *self.load().values()] for age in range(600000, 0, -5000)]}
                for name in ["", *NAMES]]}
        for one in (self.status["load"], *self.status["members"]):
            one.update(self.load())
        if self.changes:
            self.status["version"] += 1
            self.status["runs"][2:5] = self.draw.sample(range(1, 201), 3)
            self.status["runs"] = self.status["runs"][6:] + self.status["runs"][:6]
        return self.status


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        is_page = self.path == "/"
        body = self.server.page if is_page else json.dumps(self.server.answer(self.path), separators=",:").encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/html" if is_page else "application/json")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
