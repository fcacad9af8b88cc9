"""redis-py: locks, scripts, channels, events and blocking commands, by two routers."""

import os
import threading

import redis

ONE, OTHER = (redis.from_url(os.environ[name], decode_responses=True) for name in ("ROUTER_URL", "OTHER_ROUTER_URL"))


def play_lock():
    held = ONE.lock("a resource", timeout=20, thread_local=False)
    assert held.acquire()
    assert not OTHER.lock("a resource", timeout=20).acquire(blocking=False)
    waiting = OTHER.lock("a resource", timeout=20, blocking_timeout=20)
    threading.Timer(0.2, held.release).start()
    with waiting:
        assert ONE.get("a resource")


def play_channels():
    messages = []
    listener = OTHER.pubsub(ignore_subscribe_messages=True)
    listener.subscribe(**{"news": lambda message: messages.append(message["data"])})
    listener.psubscribe(**{"new*": lambda message: messages.append(message["pattern"])})
    thread = listener.run_in_thread(sleep_time=0.01)
    while ONE.publish("news", "hello") != 2:
        pass
    while len(messages) < 2:
        thread.join(0.01)
    thread.stop()
    thread.join()
    assert "hello" in messages and "new*" in messages


def play_events():
    ONE.config_set("notify-keyspace-events", "Ex")
    expired = OTHER.pubsub()
    expired.psubscribe("__keyevent@*__:expired")
    assert expired.get_message(timeout=10)["type"] == "psubscribe"
    keys = {f"short {i}" for i in range(20)}
    for key in keys:
        ONE.set(key, "", px=50)
    while keys:
        message = expired.get_message(timeout=10)
        assert message, f"no events of {keys}"
        keys.discard(message["data"])  # other programs' keys expire, too
    expired.close()


def play_queue():
    ONE.delete("done")
    script = ONE.register_script("return redis.call('rpush', KEYS[1], unpack(ARGV))")
    threading.Timer(0.2, lambda: script(keys=["a queue"], args=["x", "y"])).start()
    assert OTHER.blpop(["another queue", "a queue"], timeout=20) == ("a queue", "x")
    assert OTHER.blmove("a queue", "done", 20) == "y"
    assert ONE.lrange("done", 0, -1) == ["y"]


play_channels()
play_events()
while True:
    play_lock()
    play_queue()
    print("round", flush=True)
    if not os.path.exists(os.environ["GO_ON_FILE"]):
        break
play_channels()  # again: a message may be lost with the node that carries it, but none after that
play_events()
print("done")
