"""A mock OpenID provider on loopback, with HTTPS."""
import base64
import hashlib
import http.server
import json
import os
import ssl
import subprocess
import threading
import time
import urllib.parse

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CURVES = {"P-256": ec.SECP256R1, "P-384": ec.SECP384R1, "P-521": ec.SECP521R1}


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def public_jwk(key):
    def encoded(number, bits):
        return base64url(number.to_bytes((bits + 7) // 8, "big"))

    numbers = key.public_key().public_numbers()
    if isinstance(key, rsa.RSAPrivateKey):
        return {"kty": "RSA", "n": encoded(numbers.n, key.key_size), "e": "AQAB"}
    return {"kty": "EC", "crv": "P-%d" % key.key_size,
            "x": encoded(numbers.x, key.key_size),
            "y": encoded(numbers.y, key.key_size)}


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body=None, location=None):
        data = json.dumps(body).encode()
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        p, url = self.server.provider, urllib.parse.urlsplit(self.path)
        p.requests.append(url.path)
        p.answering.wait()
        if url.path == "/.well-known/openid-configuration":
            self.reply(200, p.description)
        elif url.path == "/keys":
            self.reply(200, {"keys": p.published})
        elif url.path == "/authorize":
            self.reply(302,
                       location=p.authorize(dict(urllib.parse.parse_qsl(url.query))))
        else:
            self.reply(404)

    def do_POST(self):
        form = self.rfile.read(int(self.headers["Content-Length"])).decode()
        token = self.server.provider.redeem(dict(urllib.parse.parse_qsl(form)))
        self.reply(*((200, {"access_token": token}) if token
                     else (400, {"error": "invalid_grant"})))


class Provider:
    """Its certificates are in `directory`. It signs in `user` without asking."""

    def __init__(self, directory):
        os.mkdir(directory)
        subprocess.run([os.path.join(TOP, "contrib", "make-certificates"), directory,
                        "provider", "127.0.0.1"], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(directory + "/provider.crt",
                                directory + "/provider.key")
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True,
                                                 do_handshake_on_connect=False)
        self.server.provider = self
        self.server.handle_error = lambda *_: None
        self.url = "https://127.0.0.1:%d" % self.server.server_port
        self.options = 'issuer="%s" audience=skaidb ca_file="%s/ca.crt"' % (self.url,
                                                                            directory)
        self.description = {"issuer": self.url, "jwks_uri": self.url + "/keys",
                            "authorization_endpoint": self.url + "/authorize",
                            "token_endpoint": self.url + "/token"}
        self.keys, self.published, self.requests, self.codes = {}, [], [], {}
        self.user = "ann"
        self.answering = threading.Event()
        self.answering.set()
        self.add_key("first")
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.answering.set()
        self.server.shutdown()
        self.server.server_close()

    def add_key(self, name, kind=2048, publish=True, **members):
        """`kind` is the size of an RSA key, or the name of a curve."""
        self.keys[name] = (ec.generate_private_key(CURVES[kind]()) if kind in CURVES
                           else rsa.generate_private_key(65537, kind))
        if publish:
            self.published.append({**public_jwk(self.keys[name]), "kid": name,
                                   **members})

    def token(self, key="first", algorithm="RS256", header=None, **changes):
        """A claim whose value is None is left out."""
        claims = {"iss": self.url, "aud": "skaidb", "sub": self.user,
                  "scope": "openid db",
                  "exp": int(time.time()) + 3600, **changes}
        return jwt.encode({k: v for k, v in claims.items() if v is not None},
                          self.keys[key],
                          algorithm, {"kid": key} if header is None else header)

    def authorize(self, query):
        code = base64url(os.urandom(12)) + "+/&="
        self.codes[code] = query
        answer = {"code": code} if self.user else {"error": "access_denied"}
        return query["redirect_uri"] + "?" + urllib.parse.urlencode(
            {**answer, "state": query["state"]})

    def redeem(self, form):
        asked = self.codes.pop(form["code"], None)
        challenge = base64url(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (asked and form["grant_type"] == "authorization_code" and
                (asked["code_challenge"], asked["code_challenge_method"]) == (challenge,
                                                                              "S256")
                and all(asked[name] == form[name] for name in ("client_id",
                                                               "redirect_uri"))):
            return self.token(scope=asked["scope"], aud=asked["audience"])
        return None
