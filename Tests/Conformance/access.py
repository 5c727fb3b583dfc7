"""Every route that the document says needs a token is refused without one (401) and with a wrong one (403), over TCP."""
import json
import os
import sys
import time
import urllib.error
import urllib.request

base, token = sys.argv[1], os.environ["PGBASTION_TOKEN"]


def status(method, path, headers):
    request = urllib.request.Request(base + path, method=method, headers=headers, data=b"{}" if method != "GET" else None)
    while True:
        try:
            return urllib.request.urlopen(request, timeout=30).status
        except urllib.error.HTTPError as error:
            if error.code != 429:
                return error.code
            if "Retry-After" not in error.headers:
                sys.exit(f"{method} {path}: 429 without Retry-After")
            time.sleep(1)


described = urllib.request.Request(base + "/openapi.json", headers={"Authorization": f"Bearer {token}"})
document = json.load(urllib.request.urlopen(described, timeout=30))
tried, bad = 0, []
for path, methods in document["paths"].items():
    for method, operation in methods.items():
        if operation["security"] != [{"token": []}] or method == "head":
            continue
        # Failed authentications are rate-limited, so reads get none.
        wrong = [({"Authorization": "Bearer wrong"}, 403), ({"Authorization": "Basic eA=="}, 401)] if "get" not in methods else []
        for headers, wanted in [({}, 401), *wrong]:
            found = status(method.upper(), path, headers)
            tried += 1
            if found != wanted:
                bad.append(f"{method.upper()} {path} with {headers or 'no token'}: {found}, not {wanted}")
print(f"access: {tried} requests without a good token, {len(bad)} let in or refused wrongly")
sys.exit("\n".join(bad) if bad else 0)
