"""An HTTP proxy on loopback that wants a password, and forwards to one port of loopback whatever a request names."""
import base64
import contextlib
import select
import socket
import socketserver
import threading


@contextlib.contextmanager
def http_proxy(port, credentials):
    """Yields its URL, and the first line of each connection that it has forwarded."""
    forwarded = []

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            head = b""
            while b"\r\n\r\n" not in head and (more := self.request.recv(65536)):
                head += more
            if b"Proxy-Authorization: Basic " + base64.b64encode(credentials.encode()) not in head:
                self.request.sendall(b"HTTP/1.1 407 -\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                return
            forwarded.append(head.partition(b"\r\n")[0].decode())
            with socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
                if head.startswith(b"CONNECT"):
                    self.request.sendall(b"HTTP/1.1 200 -\r\n\r\n")
                else:
                    server.sendall(head)
                other = {server: self.request, self.request: server}
                while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                    other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as proxy:
        proxy.daemon_threads = True
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{proxy.server_address[1]}", forwarded
        finally:
            proxy.shutdown()
