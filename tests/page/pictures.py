"""./dev pictures [FOLDER]: takes the pictures of the README and the manual from the page of a real cluster."""

import os
import signal
import subprocess
import sys
import threading

from browser import Browser, Traffic, url_of, use_as_cache
from harness import BINARY, Cluster, wait_for


def main(folder):
    os.makedirs(folder, exist_ok=True)
    options = ("--no-restart", "--maxmemory", "50m", "--copy-rate", "500kb")
    with Browser() as page, Cluster(*options) as cluster, Traffic(cluster, keys=12000, batch=300):
        page.look(1280, "light")
        page.open(url_of(cluster))
        threading.Event().wait(25)  # for the lines to grow

        subprocess.run([BINARY, "reshard", "add", "--no-wait", "--dir", cluster.directory], check=True)
        wait_for("half of the move", lambda: page.execute_script(
            "return document.querySelector('progress')?.position > 0.5"), 120, every=0.2)
        page.save_picture(os.path.join(folder, "node-joins.png"))
        page.expect("#events", "Resharded", 120)

        page.look(1280, "dark")
        os.kill(cluster.pid("n2"), signal.SIGKILL)
        page.expect("#verdict", "1 node is down")
        threading.Event().wait(6)  # for the lines to show that clients go on
        page.save_picture(os.path.join(folder, "node-dies.png"), down_to="#nodes-card")

    options = ("--maxmemory", "16m", "--maxmemory-policy", "allkeys-lru")
    with Browser() as page, Cluster(*options) as cluster, cluster.client() as client:
        use_as_cache(client, 200_000)
        page.look(900, "light")
        page.open(url_of(cluster))
        page.expect("#sizes", "with half the memory")
        page.save_picture(os.path.join(folder, "hit-curve.png"), only="#sizes-card")


if __name__ == "__main__":
    main(sys.argv[1])
