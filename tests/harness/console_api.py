"""A client of /api/v1 that checks every response against coordinator/server/console/openapi.yaml."""
import base64
import collections
import contextlib
import http.client
import json
import os
import sys
import traceback
import urllib.parse

import jsonschema
import yaml

from tests import ROOT
from tests.harness.hosts import TOKEN, Report, Scratch, Site, check, equal, eventually, run

__all__ = ["SPEC", "TOKEN", "WRITE", "Api", "Site", "alone", "check", "equal", "eventually", "main", "operations", "run"]

SPEC_FILE = os.path.join(ROOT, "coordinator", "server", "console", "openapi.yaml")
WRITE = {"admin.console.access": "write"}
Response = collections.namedtuple("Response", "status headers body")


def _load_spec():
    with open(SPEC_FILE, encoding="utf-8") as file:
        spec = yaml.load(file, yaml.CSafeLoader)
    # The file lets later releases add fields. This release must send no field that it does not list.
    for schema in spec["components"]["schemas"].values():
        if schema.get("type") == "object":
            schema["additionalProperties"] = False
    return spec


SPEC = _load_spec()


def operations():
    """(method, path, description) of every operation."""
    return [(method.upper(), path, operation) for path, methods in SPEC["paths"].items() for method, operation in methods.items()]


def _resolve(node):
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return SPEC["components"][kind][name]


def _validated(text, schema):
    value = json.loads(text)
    jsonschema.Draft202012Validator({**schema, "components": SPEC["components"]}).validate(value)
    return value


def _text(value):
    return str(value).lower() if isinstance(value, bool) else value


class Api:
    """`user` is "name:password". `tls` is an ssl.SSLContext."""

    def __init__(self, server, user=None, tls=None):
        self.port, self.tls = server.admin_port, tls
        self.headers = {"Authorization": "Basic " + base64.b64encode(user.encode()).decode()} if user else {}

    def request(self, method, path, /, body=None, headers=None, **query):
        """The Response, whatever its status. A JSON body is parsed."""
        with self._open(method, path, body, headers, query) as (response, schema):
            body = response.read()
            return Response(response.status, response.headers, body if schema is None else _validated(body, schema))

    def call(self, method, path, /, body=None, **query):
        """The body of a request that must succeed."""
        response = self.request(method, path, body, **query)
        check(response.status < 300, f"{method} {path} {query}: {response.status} {response.body}")
        return response.body

    def get(self, path, /, **query):
        return self.call("GET", path, **query)

    def fails(self, status, code, method, path, /, body=None, **query):
        """The error of a request that must fail in this way."""
        response = self.request(method, path, body, **query)
        equal(response.status, status, f"{method} {path} {query} ({response.body})")
        equal(response.body["code"], code, response.body["error"])
        return response.body

    @contextlib.contextmanager
    def stream(self, path, /, **query):
        """An iterator over the parsed lines of a stream."""
        with self._open("GET", path, None, None, query) as (response, schema):
            if response.status != 200:
                raise AssertionError(f"GET {path} {query}: {response.status} {response.read()}")
            yield (_validated(line, schema) for line in response)

    @contextlib.contextmanager
    def _open(self, method, path, body, headers, query):
        """Gives the response, and its schema if it is JSON."""
        operation = SPEC["paths"][path][method.lower()]
        query = {name: _text(value) for name, value in query.items() if value is not None}
        connection = (http.client.HTTPSConnection("localhost", self.port, timeout=60, context=self.tls) if self.tls
                      else http.client.HTTPConnection("127.0.0.1", self.port, timeout=60))
        with contextlib.closing(connection):
            connection.request(method, f"/api/v1{path}?{urllib.parse.urlencode(query, doseq=True)}",
                               body.encode() if isinstance(body, str) else body, {**self.headers, **(headers or {})})
            with connection.getresponse() as response:
                if response.status < 400:
                    listed = {_resolve(parameter)["name"] for parameter in operation.get("parameters", [])}
                    equal(set(query) - listed, set(), f"parameters that {method} {path} accepted but does not list")
                content = _resolve(operation["responses"]["default" if response.status >= 400 else str(response.status)]).get("content")
                kind = response.headers.get_content_type()
                check(content is None or kind in content, f"{method} {path} answered {response.status} with {kind}")
                yield response, content[kind]["schema"] if content and kind.endswith("json") else None


def alone(setup, *tests):
    """A group for each of these tests."""
    return [(setup, [test]) for test in tests]


def _run_group(report, site, setup, tests):
    failed = report.failed
    try:
        with contextlib.ExitStack() as site.cleanup:
            state = setup(site)
            for test in tests:
                report.run(test.__name__, test, state)
    except Exception:
        report.add(f"setting up or cleaning up for {tests[0].__name__}", traceback.format_exc())
    finally:
        for host in site.hosts():
            host.stop()
            if report.failed > failed:
                print("\n".join(f"    {host.name}: {line}" for line in host.log().splitlines()[-12:]))


def main(name, *groups):
    """A group is (setup, tests). It gets a new site, and each of its tests is called with the result of `setup(site)`.

    The tests of a group must pass in any order. The first argument of the program selects tests by name.
    """
    scratch, report = Scratch(name), Report("".join(sys.argv[1:2]))
    for setup, tests in groups:
        if chosen := [test for test in tests if report.only in test.__name__]:
            _run_group(report, Site(os.path.join(scratch.path, chosen[0].__name__)), setup, chosen)
    scratch.end(report.failed > 0)
    return report.end()
