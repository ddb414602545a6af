"""An Orrery worker that needs only the standard library. See docs/reference/worker-protocol.md.

ORRERY_URL=http://127.0.0.1:7201,http://127.0.0.1:7202 ORRERY_TOKEN=... python3 worker.py
"""
import http.client, itertools, json, os, random, sys, threading, time, urllib.error, urllib.request


def add(numbers, stop):
    return sum(numbers)


def wait_for_file(path, stop):
    """A long task must watch `stop`, which is set when the attempt times out, is cancelled or loses its lease."""
    while not os.path.exists(path):
        if stop.wait(0.1):
            raise RuntimeError("stopped")
    return path


HANDLERS = {"add": add, "wait-for-file": wait_for_file}
SETTINGS = {"slots": 4, "offer": {"types": [f"function {name}" for name in HANDLERS]}}
HEADERS = {"content-type": "application/json", "authorization": f"Bearer {os.environ.get('ORRERY_TOKEN', '')}"}
URLS = itertools.cycle(os.environ["ORRERY_URL"].split(","))


def post(url, request, timeout=5):
    """Returns the response. A failure that another member might not have becomes a refusal."""
    try:
        sent = urllib.request.Request(f"{url.rstrip('/')}/api/v1/worker", json.dumps(request).encode(), HEADERS)
        with urllib.request.urlopen(sent, timeout=timeout) as response:
            return json.load(response)
    except (OSError, ValueError, http.client.HTTPException) as error:
        from_member = "orrery-member" in getattr(error, "headers", {})  # a proxy's page is not a verdict
        code = "invalid" if from_member and error.code in (400, 401, 403, 413) else "unavailable"
        message = error.read().decode() if code == "invalid" else str(error)
        return {"type": "refused", "code": code, "message": message}


class Session:
    def __init__(self):
        self.id, self.epoch, self.expires = None, 0, float("inf")
        self.connection = None  # (url, handle), or None while the session must be resumed
        self.attempts = {}  # stop events, by (executionId, fencingToken)
        self.ended = threading.Event()

    def run(self):
        threading.Thread(target=self.watch_lease, daemon=True).start()
        while not self.ended.is_set():
            self.serve(next(URLS))
            time.sleep(random.uniform(0.1, 0.5))

    def serve(self, url):
        """Opens or resumes the session, and sends heartbeats until any request fails."""
        self.epoch += 1
        attempts = [{"executionId": run, "fencingToken": token} for run, token in list(self.attempts)]
        resume = {"type": "resume", "session": self.id, "epoch": self.epoch, "attempts": attempts}
        sent = time.monotonic()
        response = post(url, {**(resume if self.id else {"type": "open", "name": "python"}), **SETTINGS})
        if response["type"] == "refused":
            print(f"{url}: {response['message']}", file=sys.stderr)
            if response["code"] in ("invalid", "unsupported"):
                sys.exit(1)
            return self.end() if response["code"] == "ended" else None
        lease = response["leaseMs"] / 1000
        if self.id is None:
            self.expires = sent + lease
        self.id, self.epoch = response["session"], response["epoch"]
        connection = self.connection = (url, {name: response[name] for name in ("session", "epoch", "member")})
        threading.Thread(target=self.poll, args=(connection,), daemon=True).start()
        while self.connection is connection and not self.ended.wait(0.05):
            if (now := time.monotonic()) > self.expires - 2 * lease / 3 and self.send(connection, {"type": "heartbeat"}):
                self.expires = now + lease  # counted from when the heartbeat was sent

    def send(self, connection, request, timeout=5):
        """Returns None if the request failed, or if the session has been resumed meanwhile."""
        response = post(connection[0], {**request, **connection[1]}, timeout)
        if self.connection is connection and response["type"] == "refused":
            self.connection = None
        return response if self.connection is connection else None

    def poll(self, connection):
        response = {"cursor": 0}
        while response := self.send(connection, {"type": "poll", "cursor": response["cursor"], "waitMs": 20_000}, 25):
            for command in response["commands"]:
                work = command.get("work", command)
                key = (work["executionId"], work["fencingToken"])
                if command["kind"] != "start":
                    self.attempts.get(key, threading.Event()).set()
                elif key not in self.attempts:
                    self.attempts[key] = threading.Event()
                    threading.Thread(target=self.attempt, args=(key, work), daemon=True).start()

    def attempt(self, key, work):
        result, executor = {"executionId": key[0], "fencingToken": key[1]}, work["executor"]
        deadline = time.monotonic() + work["timeoutMs"] / 1000
        (timer := threading.Timer(work["timeoutMs"] / 1000, self.attempts[key].set)).start()
        try:
            value = HANDLERS[executor["name"]](executor["input"], self.attempts[key])
            result.update(ok=True, value=json.loads(json.dumps(value, allow_nan=False)))
        except Exception as error:
            result.update(ok=False, error=repr(error), mayHaveHappened=self.attempts[key].is_set())
            result.update({"outcome": "timed-out"} if time.monotonic() >= deadline else {})
        timer.cancel()
        while not ((connection := self.connection) and self.send(connection, {"type": "report", "results": [result]})):
            if self.ended.wait(0.1):
                break
        del self.attempts[key]

    def watch_lease(self):
        while time.monotonic() < self.expires and not self.ended.wait(0.1):
            pass
        self.end()

    def end(self):
        self.ended.set()
        self.connection = None
        for stop in list(self.attempts.values()):
            stop.set()


while True:
    Session().run()
