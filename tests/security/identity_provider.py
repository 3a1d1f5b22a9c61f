"""A mock OAuth identity provider on loopback: a JSON Web Key Set, a client-credentials token endpoint, and tokens signed by PyJWT."""
import base64
import http.server
import json
import ssl
import threading
import time
import urllib.parse

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

ISSUER, AUDIENCE = "https://issuer.invalid", "kafka"
CLIENT_SECRET = "client-secret-5d1e"
LOGIN_MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def _number(value, size=None):
    return base64url(value.to_bytes(size or (value.bit_length() + 7) // 8, "big"))


class SigningKey:
    def __init__(self, key_id, rsa_bits=None, curve=None, **members):
        self.id, self.algorithm = key_id, "RS256" if rsa_bits else "ES256"
        self.private = rsa.generate_private_key(65537, rsa_bits) if rsa_bits else ec.generate_private_key(curve or ec.SECP256R1())
        public = self.private.public_key().public_numbers()
        if rsa_bits:
            self.jwk = {"kty": "RSA", "n": _number(public.n), "e": _number(public.e)}
        else:
            size = (public.curve.key_size + 7) // 8
            self.jwk = {"kty": "EC", "crv": f"P-{public.curve.key_size}", "x": _number(public.x, size), "y": _number(public.y, size)}
        self.jwk.update(kid=key_id, **members)

    def token(self, subject="alice", algorithm=None, headers=None, **changes):
        """A valid token, but for `changes`; a claim of None is left out."""
        now = int(time.time())
        claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": subject, "iat": now, "exp": now + 3600, **changes}
        return jwt.encode({name: value for name, value in claims.items() if value is not None}, self.private,
                          algorithm or self.algorithm, {"kid": self.id} if headers is None else headers)


class IdentityProvider:
    """A context manager. Tests may change `keys`, whose first signs the issued tokens, and `failing`. `certificate` makes it HTTPS."""

    def __init__(self, keys=None, certificate=None):
        self.keys, self.failing, self.key_reads, self.issued = keys or [SigningKey("first")], False, 0, []
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):  # noqa: N802
                self.reply(503 if provider.failing else 200, provider.key_set())
                provider.key_reads += 1

            def do_POST(self):  # noqa: N802
                form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
                client, _, secret = base64.b64decode(self.headers["Authorization"].split()[1]).decode().partition(":")
                if secret != CLIENT_SECRET or form.get("grant_type") != ["client_credentials"]:
                    return self.reply(401, {"error": "invalid_client"})
                provider.issued.append(provider.keys[0].token(client))
                return self.reply(200, {"access_token": provider.issued[-1], "token_type": "Bearer", "expires_in": 3600})

            def reply(self, status, content):
                body = json.dumps(content).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.cert, certificate.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_port}"

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def key_set(self):
        return {"keys": [key.jwk for key in self.keys]}

    def broker_settings(self):
        return {"sasl.oauthbearer.jwks.endpoint.url": f"{self.url}/keys", "sasl.oauthbearer.token.endpoint.url": f"{self.url}/token",
                "sasl.oauthbearer.expected.issuer": ISSUER, "sasl.oauthbearer.expected.audience": AUDIENCE}
