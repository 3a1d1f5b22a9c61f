"""A stand-in for a schema registry, with the routes that Confluent's serializers and Synod use."""
import base64
import http.server
import json
import threading
import urllib.parse
import uuid

LOGIN = "reader:s3cret"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def answer(self, status, body, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(data), "Content-Type": "application/json", **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(data)

    def route(self):
        registry = self.server
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        parts = [urllib.parse.unquote(part) for part in self.path.partition("?")[0].split("/")[1:]]
        registry.requests.append(self.path)
        if self.headers.get("Authorization") != "Basic " + base64.b64encode(LOGIN.encode()).decode():
            return self.answer(401, {"error_code": 401, "message": "Unauthorized"})
        if registry.redirect:
            return self.answer(307, {}, Location=registry.redirect + self.path)
        if self.command == "POST":
            return self.answer(200, registry.register(parts[1], body))
        match parts:
            case ["subjects"]:
                found = [sorted({entry["subject"] for entry in registry.entries})]
            case ["subjects", subject, "versions"]:
                versions = [entry["version"] for entry in registry.entries if entry["subject"] == subject]
                found = [versions] if versions else []
            case ["subjects", subject, "versions", "latest"]:
                found = [entry for entry in reversed(registry.entries) if entry["subject"] == subject]
            case ["schemas", "ids" | "guids", key]:
                found = [entry for entry in registry.entries if key in (str(entry["id"]), entry["guid"])]
            case ["subjects", subject, "versions", version]:
                found = [entry for entry in registry.entries if (entry["subject"], str(entry["version"])) == (subject, version)]
            case _:
                found = []
        return self.answer(200, found[0]) if found else self.answer(404, {"error_code": 40403, "message": "Not found"})

    do_GET = do_POST = route  # noqa: N815


class Registry(http.server.ThreadingHTTPServer):
    """Serves until its `with` block ends. `tls` is an ssl.SSLContext."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.entries, self.requests, self.redirect = [], [], None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def register(self, subject, schema):
        versions = [entry for entry in self.entries if entry["subject"] == subject]
        for entry in versions:
            if entry["schema"] == schema["schema"]:
                return entry
        number = len(self.entries) + 1
        self.entries.append({**schema, "subject": subject, "version": len(versions) + 1, "id": number, "guid": str(uuid.UUID(int=number))})
        return self.entries[-1]

    def prefix(self, subject, text, **more):
        """Registers a schema, and returns the bytes that name it in a record."""
        schema = {"schema": text if isinstance(text, str) else json.dumps(text), **more}
        return b"\0" + self.register(subject, schema)["id"].to_bytes(4, "big")
