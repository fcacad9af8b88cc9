"""redis-py logs in in every way that logins_test.py names."""

import logging
import os

import redis
import redis.cluster
import redis.sentinel

from checks import Checks

HOST = "127.0.0.1"
ROUTER_PORT, NODE_PORT = int(os.environ["ROUTER_PORT"]), int(os.environ["NODE_PORT"])
LOGINS = {"default": {"password": os.environ["DEFAULT_PASSWORD"]},
          "app": {"username": "app", "password": os.environ["APP_PASSWORD"]}}
DISCOVERY = {"username": "discovery", "password": os.environ["DISCOVERY_PASSWORD"]}
WAYS = {"plain": {},
        "TLS": {"ssl": True, "ssl_ca_certs": os.environ["CA"], "ssl_certfile": os.environ["CERT"],
                "ssl_keyfile": os.environ["KEY"], "ssl_check_hostname": True}}
KEYS = [f"app:{number}" for number in range(8)]  # at all nodes


def at_router(options):
    return redis.Redis(HOST, ROUTER_PORT, **options)


def at_nodes(options):
    return redis.cluster.RedisCluster(HOST, NODE_PORT, **options)


def by_sentinel(options):
    sentinels = redis.sentinel.Sentinel([(HOST, ROUTER_PORT)], sentinel_kwargs=options | DISCOVERY)
    return sentinels.master_for("mymaster", **options)


def work(checks, connect, user, options):
    client = connect({**options, "decode_responses": True})
    checks.equal("the user", client.acl_whoami(), user)
    for key in KEYS:
        client.set(key, checks.step_name)
        checks.equal(key, client.get(key), checks.step_name)
    checks.refused("a forbidden key", lambda: client.get("other"), "No permissions to access a key")
    client.close()


def main(checks):
    logging.disable()  # the cluster client logs each error reply with a traceback
    for connect in (at_router, at_nodes, by_sentinel):
        for user, login in LOGINS.items():
            for way, options in WAYS.items():
                checks.step(f"{connect.__name__}, {user}, {way}", work, checks, connect, user, {**login, **options})


if __name__ == "__main__":
    Checks("redis-py").run(main)
