"""Two S3 servers on loopback that check signatures: a mock with faults, and
SeaweedFS. MockSTS is a token service for the mock.

    with MockS3() as s3, Source(0, **s3.settings()) as cluster:
        cluster.query("backup to %s", (s3.url("b"),))
        with Restored(s3.url("b"), *s3.flags()) as copy: ...
"""
import base64
import functools
import hashlib
import hmac
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, quote, unquote, urlencode
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from lib import TOP, Process, free_ports
from claims import CannotRun, check, claim, wait_for

BUCKET, REGION = "backups", "test-region-7"
KEY_ID, SECRET = "TESTKEYID4711", "test/secret+0815:x"
ROLE = "arn:aws:iam::4711:role/back+up"
SSE = "x-amz-server-side-encryption"
KMS_KEY = SSE + "-aws-kms-key-id"

# The servers of a test must not learn of the developer's own account.
for variable in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[variable]


def real_s3_claim(function):
    """A claim that needs RealS3."""
    @functools.wraps(function)
    def guarded():
        if not shutil.which("micromamba") and not shutil.which("weed"):
            raise CannotRun("it needs micromamba or SeaweedFS")
        function()
    return claim(guarded)


def sha256(data):
    return hashlib.sha256(data).hexdigest()


@functools.lru_cache(64)
def etag(data, salt=b""):
    """Cached, because every read of a range needs that of the whole object."""
    return '"%s"' % hashlib.md5(salt + data).hexdigest()


def authorization(method, path, query, headers, body, key_id=KEY_ID, secret=SECRET):
    """Signature Version 4."""
    names = sorted(headers)
    request = "\n".join([
        method, quote(path), urlencode(sorted(query.items()), quote_via=quote),
        *("%s:%s" % (n, headers[n]) for n in names), "", ";".join(names),
        sha256(body)])
    date = headers["x-amz-date"]
    scope = "%s/%s/s3/aws4_request" % (date[:8], REGION)
    text = "\n".join(["AWS4-HMAC-SHA256", date, scope, sha256(request.encode())])
    key = b"AWS4" + secret.encode()
    for step in scope.split("/") + [text]:
        key = hmac.digest(key, step.encode(), "sha256")
    return "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s" % (
        key_id, scope, ";".join(names), key.hex())


class Server:
    scheme = "http"

    def endpoint(self):
        return "%s://127.0.0.1:%d" % (self.scheme, self.port)

    def url(self, prefix):
        return "s3://%s/%s" % (BUCKET, prefix)

    def settings(self, **more):
        """Keyword arguments for restored.Source. None removes a setting."""
        settings = {"s3_endpoint": self.endpoint(), "s3_region": REGION,
                    "s3_access_key_id": KEY_ID, "s3_secret_access_key": SECRET, **more}
        return {name: value for name, value in settings.items() if value is not None}

    def flags(self, **more):
        return ["--%s=%s" % (name.replace("_", "-"), value)
                for name, value in self.settings(**more).items()]

    def request(self, method, key=None, body=b"", **query):
        """Sends a signed request, and returns the status and the body."""
        path = "/" + BUCKET + ("/" + key if key else "")
        headers = {"host": "127.0.0.1:%d" % self.port,
                   "x-amz-content-sha256": sha256(body),
                   "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
        headers["authorization"] = authorization(method, path, query, headers, body)
        link = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        try:
            link.request(method, quote(path) + "?" + urlencode(query), body, headers)
            reply = link.getresponse()
            return reply.status, reply.read()
        finally:
            link.close()

    def __enter__(self):
        return self


def element(name, *children, **fields):
    return "<%s>%s%s</%s>" % (name, "".join(
        "<%s>%s</%s>" % (k, escape(v), k) for k, v in fields.items()),
        "".join(children), name)


def error(status, code):
    """Like Amazon's errors, it quotes the key id and the region."""
    return status, {}, element("Error", Code=code, Message=KEY_ID + " " + REGION)


class Request(BaseHTTPRequestHandler):
    """Has `command`, `key`, `query`, `headers` and `body`."""
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *args):
        pass

    def creates(self):
        """Whether the request begins an object."""
        return (self.command == "PUT" and not self.query
                or self.command == "POST" and "uploads" in self.query)

    def refusal(self, path, bucket):
        given = self.headers["Authorization"]
        signed = {n: self.headers[n]
                  for n in re.search("SignedHeaders=([^,]*)", given)[1].split(";")}
        mock, key_id = self.server.mock, re.search("Credential=([^/]*)", given)[1]
        if key_id not in mock.secrets:
            return error(403, "InvalidAccessKeyId")
        token = mock.tokens.get(key_id, mock.token)
        if (given != authorization(self.command, path, self.query, signed, self.body,
                                   key_id, mock.secrets[key_id])
                or any(n.startswith("x-amz-") and n not in signed for n in self.headers)
                or signed.get("x-amz-content-sha256") != sha256(self.body)
                or signed.get("x-amz-security-token") != token):
            return error(403, "SignatureDoesNotMatch")
        if key_id in mock.expired:
            return error(400, "ExpiredToken")
        self.encryption = {n: signed[n] for n in signed if n.startswith(SSE)}
        if not self.creates() and self.encryption:
            return error(400, "InvalidArgument")
        if self.creates() and mock.demands not in (None, self.encryption):
            return error(403, "AccessDenied")
        md5 = base64.b64encode(hashlib.md5(self.body).digest()).decode()
        if self.headers.get("Content-MD5", md5) != md5:
            return error(400, "BadDigest")
        return None if bucket == BUCKET else error(404, "NoSuchBucket")

    def do_GET(self):
        mock = self.server.mock
        path, _, query = self.path.partition("?")
        path = unquote(path)
        self.query = dict(parse_qsl(query, keep_blank_values=True))
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        bucket, _, self.key = path[1:].partition("/")
        if self.headers["Host"].startswith(BUCKET + "."):
            bucket, self.key = BUCKET, path[1:]
        mock.requests.append((self.command, self.key, self.query))
        self.answer(self.refusal(path, bucket) or (mock.fault or mock.serve)(self))

    def answer(self, reply):
        if not reply:
            self.close_connection = True
            return
        status, headers, body = reply
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_POST = do_DELETE = do_GET


class TokenRequest(Request):
    """Has `form`."""

    def do_POST(self):
        mock = self.server.mock
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.form = dict(parse_qsl(body.decode()))
        mock.requests.append(self.form)
        self.answer((mock.fault or mock.serve)(self))


class Listener(ThreadingHTTPServer):
    def handle_error(self, *args):
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(*args)


class Mock(Server):
    """If `fault` is set, fault(request) takes the place of serve(request): it
    returns (status, headers, body), or None to hang up."""

    def __init__(self, handler, certificate):
        self.requests, self.fault = [], None
        self.lock = threading.Lock()
        self.port = free_ports()
        self.listener = Listener(("127.0.0.1", self.port), handler)
        self.listener.mock = self
        if certificate:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(certificate + ".crt", certificate + ".key")
            self.listener.socket = tls.wrap_socket(self.listener.socket, True)
            self.scheme = "https"
        threading.Thread(target=self.listener.serve_forever, args=(0.05,),
                         daemon=True).start()

    def __exit__(self, *rest):
        self.listener.shutdown()
        self.listener.server_close()

    @staticmethod
    def hang(r):
        """A fault: says nothing until the client hangs up."""
        r.rfile.read(1)


class MockSTS(Mock):
    """Gives credentials for `s3` to the holder of the token in the file `path`.
    They claim to last for `seconds`, and end only by expire()."""

    def __init__(self, s3, path, certificate=None):
        self.s3, self.path, self.seconds = s3, path, 3600
        self.rotate()
        super().__init__(TokenRequest, certificate)

    def rotate(self):
        self.token = "eyJHIDDEN." + os.urandom(600).hex() + "+&="
        Path(self.path + ".new").write_text(self.token + "\n")
        os.replace(self.path + ".new", self.path)

    def expire(self):
        self.s3.expired.update(list(self.s3.tokens))

    def identity(self, **more):
        """The settings for Server.settings."""
        return {"s3_access_key_id": None, "s3_secret_access_key": None,
                "s3_web_identity_token_file": self.path, "s3_role_arn": ROLE,
                "s3_sts_endpoint": self.endpoint(), **more}

    def refusal(self, status, code):
        return status, {}, element("ErrorResponse", element(
            "Error", Code=code, Message=self.token + " " + ROLE))

    def serve(self, r, **changes):
        if (r.path, r.form["Action"], r.form["Version"], r.headers["Content-Type"]) != (
                "/", "AssumeRoleWithWebIdentity", "2011-06-15",
                "application/x-www-form-urlencoded"):
            return self.refusal(400, "InvalidAction")
        if r.form["WebIdentityToken"] != self.token:
            return self.refusal(400, "ExpiredTokenException")
        if r.form["RoleArn"] != ROLE:
            return self.refusal(403, "AccessDenied")
        key_id, secret, token = ("HIDDEN" + os.urandom(n).hex() for n in (7, 17, 500))
        self.s3.secrets[key_id], self.s3.tokens[key_id] = secret, token
        end = time.strftime("%FT%TZ", time.gmtime(time.time() + self.seconds))
        fields = {"AccessKeyId": key_id, "SecretAccessKey": secret,
                  "SessionToken": token, "Expiration": end, **changes}
        return 200, {}, element("AssumeRoleWithWebIdentityResponse", element(
            "AssumeRoleWithWebIdentityResult", element("Credentials", **fields)))


class MockS3(Mock):
    """Keeps `objects` by key, and `secrets` and session `tokens` by key id. Unless
    `demands` is None, new objects need exactly those headers for encryption. With
    a `salt`, ETags are not MD5 sums."""

    def __init__(self, page=5, certificate=None, token=None):
        self.objects, self.uploads = {}, {}
        self.secrets, self.tokens, self.expired = {KEY_ID: SECRET}, {}, set()
        self.page, self.token, self.demands, self.salt = page, token, None, b""
        super().__init__(Request, certificate)

    def etag(self, data):
        return etag(data, self.salt)

    def keys(self, prefix=""):
        return [k for k in sorted(self.objects) if k.startswith(prefix)]

    def serve(self, r):
        with self.lock:
            if not r.key:
                return 200, {}, self.serve_bucket(r)
            if r.query:
                return self.serve_upload(r)
            if r.command == "PUT":
                return self.put(r, r.body, "")
            if r.command == "GET":
                return self.get(r)
            self.objects.pop(r.key, None)
            return 204, {}, ""

    def put(self, r, data, answer):
        old, match = self.objects.get(r.key), r.headers["If-Match"]
        if old is None and match:
            return error(404, "NoSuchKey")
        if old is not None and (r.headers["If-None-Match"]
                                or match not in (None, self.etag(old))):
            return error(412, "PreconditionFailed")
        self.objects[r.key] = data
        self.uploads.pop(r.query.get("uploadId"), None)
        return 200, {"ETag": self.etag(data)}, answer

    def get(self, r):
        data = self.objects.get(r.key)
        if data is None:
            return error(404, "NoSuchKey")
        if not r.headers["Range"]:
            return 200, {"ETag": self.etag(data)}, data
        first, last = map(int, re.findall(r"\d+", r.headers["Range"]))
        part = data[first:last + 1]
        if not part:
            return error(416, "InvalidRange")
        return 206, {"ETag": self.etag(data), "Content-Range": "bytes %d-%d/%d" % (
            first, first + len(part) - 1, len(data))}, part

    def serve_upload(self, r):
        if "uploads" in r.query:
            name = os.urandom(8).hex() + "+/=="
            self.uploads[name] = r.key, {}
            return 200, {}, element("InitiateMultipartUploadResult", UploadId=name)
        key, parts = self.uploads.get(r.query["uploadId"], (None, None))
        if key != r.key:
            return error(404, "NoSuchUpload")
        if r.command == "PUT":
            parts[r.query["partNumber"], self.etag(r.body)] = r.body
            return 200, {"ETag": self.etag(r.body)}, ""
        if r.command == "DELETE":
            del self.uploads[r.query["uploadId"]]
            return 204, {}, ""
        data = b"".join(parts[p.findtext("PartNumber"), p.findtext("ETag")]
                        for p in ElementTree.fromstring(r.body))
        return self.put(r, data, " \n" + element("CompleteMultipartUploadResult"))

    def serve_bucket(self, r):
        prefix = r.query.get("prefix", "")
        if "delete" in r.query:
            for key in ElementTree.fromstring(r.body).iter("Key"):
                self.objects.pop(key.text, None)
            return element("DeleteResult")
        if "uploads" in r.query:
            after = r.query.get("key-marker", ""), r.query.get("upload-id-marker", "")
            return self.one_page("ListMultipartUploadsResult", [
                (element("Upload", Key=k, UploadId=u),
                 {"NextKeyMarker": k, "NextUploadIdMarker": u})
                for k, u in sorted((v[0], u) for u, v in self.uploads.items())
                if k.startswith(prefix) and (k, u) > after])
        names = {prefix + re.match("[^/]*/?", k[len(prefix):])[0]
                 for k in self.keys(prefix)}
        return self.one_page("ListBucketResult", [
            (element("CommonPrefixes", Prefix=k) if k.endswith("/")
             else element("Contents", Key=k), {"NextContinuationToken": "+/=" + k})
            for k in sorted(names) if k > r.query.get("continuation-token", "")[3:]])

    def one_page(self, root, entries):
        """Each entry is its XML and the fields that continue after it."""
        more, page = len(entries) > self.page, entries[:self.page]
        return element(root, *(xml for xml, _ in page), IsTruncated=str(more).lower(),
                       **(page[-1][1] if more else {}))


class RealS3(Server):
    """SeaweedFS. Tests may pause or kill its `process`."""
    PARTS = "s3", "master", "volume", "filer"

    def __init__(self):
        weed = subprocess.check_output(
            [os.path.join(TOP, "regress/lib/seaweedfs")], text=True).strip()
        self.dir = tempfile.mkdtemp(prefix="skaidb-s3.")
        self.port = free_ports()
        with open(self.dir + "/s3.json", "w") as f:
            json.dump({"identities": [{
                "name": "test", "actions": ["Admin", "Read", "Write", "List"],
                "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}]}]}, f)
        argv = [weed, "-logtostderr", "server", "-dir=" + self.dir, "-s3",
                "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
                "-master.peers=none", "-master.volumeSizeLimitMB=256",
                "-volume.max=32", "-volume.minFreeSpace=0", "-s3.port.iceberg=0",
                "-s3.config=%s/s3.json" % self.dir,
                "-s3.localSocket=%s/s3.sock" % self.dir,
                "-filer.localSocket=%s/filer.sock" % self.dir]
        for i, part in enumerate(self.PARTS):
            argv += ["-%s.port=%d" % (part, self.port + i),
                     "-%s.port.grpc=%d" % (part, self.port + 4 + i)]
        self.process = Process(self.dir + "/weed.pid", argv)
        self.process.start()
        try:
            wait_for(self.works, 120, "SeaweedFS stores an object")
        except BaseException as e:
            self.__exit__(type(e))
            raise

    def works(self):
        check(self.process.alive(), "SeaweedFS has ended")
        try:
            self.request("PUT")
            return self.request("PUT", "ready", b"yes")[0] == 200
        except OSError:
            return False

    def __exit__(self, kind, *rest):
        if self.process.alive():
            self.process.kill()
        for port, part in enumerate(self.PARTS, self.port + 4):
            Path("/tmp/seaweedfs-%s-grpc-%d.sock" % (part, port)).unlink(True)
        if kind:
            subprocess.run(["tail", self.process.log])
        shutil.rmtree(self.dir)
