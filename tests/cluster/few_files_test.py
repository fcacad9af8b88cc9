"""More clients than a process may have open files."""

import unittest
import urllib.error
import urllib.request

from harness import Client, Cluster, RedisError, wait_for


def health(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port + 1000}/healthz", timeout=10) as page:
            return page.status, page.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def answer_to_ping(client):
    try:
        return client.read()
    except ConnectionError as error:  # it was sent while this end sent, too
        return error


class FewFiles(unittest.TestCase):
    def test_clients_beyond_the_limit_are_refused_and_the_cluster_serves_on(self):
        with Cluster("--lease-ms", 2000, "--snapshot-entries", 100, run_by=("prlimit", "--nofile=60")) as cluster:
            ports = {name: cluster.endpoints()[name][1] for name in ("r1", "n1", "c1")}
            pids = cluster.pids()
            for name, port in ports.items():
                clients = [Client(port) for _ in range(300)]
                for client in clients:
                    client.send(client.encode(["PING"]))
                answers = [answer_to_ping(client) for client in clients]
                served = answers.count("PONG")
                refused = sum("max number of clients" in str(answer) for answer in answers)
                self.assertEqual(served, 20, name)
                self.assertGreater(refused, 270, name)
                code, text = health(port)
                self.assertEqual((name, code, text.split(", ")[0]), (name, 503, "20 clients are connected"))
                if name == "c1":
                    self.make_coordinators_write_files(cluster)
                for client in clients:
                    client.close()
                wait_for(f"{name} to take clients again", lambda at=port: health(at)[0] == 200)
            with cluster.client() as client:
                self.assertEqual(client.call("SET", "key", "value"), "OK")
                self.assertEqual(client.call("CONFIG", "GET", "maxclients"), [b"maxclients", b"20"])
                with self.assertRaisesRegex(RedisError, "specified number of clients, try with 20"):
                    client.call("CONFIG", "SET", "maxclients", "100")
            self.assertEqual(cluster.pids(), pids)

    def make_coordinators_write_files(self, cluster):
        """Each begins a file anew after 100 entries."""
        with cluster.client() as client:
            answers = client.pipeline([["SET", f"lock:{number}", "x", "PX", "60000"] for number in range(300)])
        self.assertEqual(answers, ["OK"] * 300)


if __name__ == "__main__":
    unittest.main()
