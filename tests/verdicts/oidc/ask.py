"""Asks a server that has the realms beside this file, and prints its answers without what differs between runs.

    python ask.py URL

Each line has one answer. `record` writes those of Keycloak to keycloak.jsonl.
"""

import base64
import hashlib
import html
import json
import re
import sys
import time
from http.client import HTTPConnection
from typing import Any
from urllib.parse import parse_qsl, quote_plus, urlencode, urlsplit

BASE = sys.argv[1]
SHOP, SCOPED = (f"/realms/{name}/protocol/openid-connect" for name in ("shop", "scoped"))
ORDERS = {"client_id": "orders", "client_secret": "orders-secret"}
STOCK = {"client_id": "stock", "client_secret": "stock-secret"}
SERVICE = {"grant_type": "client_credentials"}
BUYER = {"grant_type": "password", "client_id": "web", "username": "buyer", "password": "buyer-password"}
BOSS = BUYER | {"username": "boss@shop.example", "password": "boss-password"}
BUYER_ID = "6f1c2a9e-0d3b-4c57-9a41-7be2f0c1d801"
RANDOM = {"jti", "sid", "session_state", "at_hash", "kid", "n", "code", "clientHost", "clientAddress", "public_key"}
TIMES = {"iat", "auth_time", "refresh_expires_in", "expires_in"}
cookies: dict[str, str] = {}


def decoded(part: str) -> Any:
    return json.loads(base64.urlsafe_b64decode(part + "=="))


def plain(value: Any, key: str = "") -> Any:
    if key in RANDOM | TIMES or (key == "sub" and value != BUYER_ID):
        return type(value).__name__
    if key in ("access_token", "id_token"):
        return [plain(decoded(part)) for part in value.split(".")[:2]]
    if key == "refresh_token":
        return decoded(value.split(".")[1])["typ"]
    if key == "scope":
        return sorted(value.split())
    if isinstance(value, dict):
        lifetime = {"exp": value["exp"] - value["iat"]} if "exp" in value else {}
        return {name: plain(it, name) for name, it in value.items()} | lifetime
    if isinstance(value, list):
        return sorted(map(plain, value), key=str)
    return value.replace(BASE, "BASE") if isinstance(value, str) else value


def send(target: str, form: dict[str, str] | None = None, authorization: str = "") -> tuple[int, Any]:
    headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in cookies.items())}
    headers |= {"Authorization": authorization} if authorization else {}
    headers |= {} if form is None else {"Content-Type": "application/x-www-form-urlencoded"}
    connection = HTTPConnection(urlsplit(BASE).netloc)
    body = None if form is None else urlencode(form)
    connection.request("GET" if form is None else "POST", target.removeprefix(BASE), body, headers)
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    for cookie in response.headers.get_all("Set-Cookie", []):
        name, value = cookie.split(";")[0].split("=", 1)
        cookies[name] = value
    if location := response.getheader("Location"):
        return response.status, {"to": location.split("?")[0], **dict(parse_qsl(urlsplit(location).query))}
    return response.status, json.loads(text) if text.startswith("{") else text


def show(name: str, status: int, body: Any) -> None:
    print(json.dumps([name, status, plain(body)], sort_keys=True))


def ask(name: str, target: str, form: dict[str, str] | None = None, authorization: str = "") -> Any:
    status, body = send(target, form, authorization)
    show(name, status, body if isinstance(body, dict) else None)
    return body


def token(name: str, form: dict[str, str], authorization: str = "") -> Any:
    return ask(name, f"{SHOP}/token", form, authorization)


def basic(client: str, secret: str) -> str:
    return "Basic " + base64.b64encode(f"{client}:{quote_plus(secret)}".encode()).decode()


def documents() -> None:
    status, found = send("/realms/shop/.well-known/openid-configuration")
    endpoints = ["authorization", "token", "introspection", "userinfo", "end_session", "revocation"]
    show("discovery", status, {it: found[it] for it in ["issuer", "jwks_uri", *(f"{it}_endpoint" for it in endpoints)]})
    status, found = send(f"{SHOP}/certs")
    [key] = [it for it in found["keys"] if it["use"] == "sig"]
    show("keys", status, {it: key[it] for it in ("kid", "kty", "alg", "use", "n", "e")})
    ask("realm", "/realms/shop")
    ask("unknown realm", "/realms/other/.well-known/openid-configuration")
    show("old prefix", send("/auth/realms/shop/.well-known/openid-configuration")[0], None)
    ask("token by GET", f"{SHOP}/token")


def grants() -> None:
    token("service account", SERVICE | ORDERS)
    token("service account with openid", SERVICE | ORDERS | {"scope": "openid"})
    token("default service account", SERVICE, basic("billing", "billing secret+1"))
    token("user", BUYER)
    token("user with groups", BOSS | {"scope": "openid"})
    token("optional scopes", BUYER | {"scope": "microprofile-jwt phone"})
    token("offline", BUYER | {"scope": "offline_access"})
    token("narrow client", BOSS | {"client_id": "narrow", "client_secret": "narrow-secret"})
    token("own roles", BOSS | ORDERS)
    clerk = BUYER | STOCK | {"username": "clerk", "password": "clerk-password"}
    ask("own scopes", f"{SCOPED}/token", clerk)
    ask("own optional scope", f"{SCOPED}/token", SERVICE | STOCK | {"scope": "stock:write"})


def rejections() -> None:
    token("no grant", ORDERS)
    token("unknown grant", ORDERS | {"grant_type": "other"})
    token("no client", SERVICE)
    token("unknown client", SERVICE | ORDERS | {"client_id": "other"})
    token("wrong secret", SERVICE | ORDERS | {"client_secret": "other"})
    token("disabled client", SERVICE | {"client_id": "closed", "client_secret": "closed-secret"})
    token("public service account", SERVICE | {"client_id": "web"})
    token("no service account", SERVICE | {"client_id": "narrow", "client_secret": "narrow-secret"})
    token("no direct grants", BUYER | {"client_id": "billing", "client_secret": "billing secret+1"})
    token("wrong password", BUYER | {"password": "other"})
    token("unknown user", BUYER | {"username": "other"})
    token("disabled user", BUYER | {"username": "gone", "password": "gone-password"})
    token("no password", {key: it for key, it in BUYER.items() if key != "password"})
    token("temporary password", BUYER | {"username": "new", "password": "new-password"})
    token("unknown scope", BUYER | {"scope": "other"})


def sessions() -> None:
    tokens = send(f"{SHOP}/token", BOSS | {"scope": "openid"})[1]
    access, refresh = tokens["access_token"], {"client_id": "web", "refresh_token": tokens["refresh_token"]}
    other = send(f"{SHOP}/token", BUYER)[1]["access_token"]
    forged = f"{other.rsplit('.', 1)[0]}.{access.rsplit('.', 1)[1]}"
    foreign = send(f"{SCOPED}/token", SERVICE | STOCK)[1]["access_token"]
    for name, it in ("valid", access), ("without openid", other), ("forged", forged), ("foreign", foreign):
        ask(f"userinfo: {name}", f"{SHOP}/userinfo", None, f"Bearer {it}")
        ask(f"introspection: {name}", f"{SHOP}/token/introspect", ORDERS | {"token": it})
    ask("userinfo: no token", f"{SHOP}/userinfo")
    ask("introspection: no client", f"{SHOP}/token/introspect", {"token": access})
    ask("introspection: public client", f"{SHOP}/token/introspect", {"client_id": "web", "token": access})
    token("refresh", refresh | {"grant_type": "refresh_token"})
    token("refresh by another client", refresh | ORDERS | {"grant_type": "refresh_token"})
    token("refresh with nonsense", refresh | {"grant_type": "refresh_token", "refresh_token": "other"})
    ask("logout", f"{SHOP}/logout", refresh)
    token("refresh after logout", refresh | {"grant_type": "refresh_token"})
    ask("introspection: after logout", f"{SHOP}/token/introspect", ORDERS | {"token": access})
    own = send(f"{SHOP}/token", SERVICE | ORDERS)[1]["access_token"]
    ask("introspection: own", f"{SHOP}/token/introspect", ORDERS | {"token": own})
    access = send(f"{SHOP}/token", BOSS)[1]["access_token"]
    ask("revocation by another client", f"{SHOP}/revoke", ORDERS | {"token": access})
    ask("introspection: not revoked", f"{SHOP}/token/introspect", ORDERS | {"token": access})
    ask("revocation", f"{SHOP}/revoke", {"client_id": "web", "token": access})
    ask("introspection: revoked", f"{SHOP}/token/introspect", ORDERS | {"token": access})
    short = send(f"{SHOP}/token", SERVICE | {"scope": "openid"}, basic("billing", "billing secret+1"))[1]
    ask("userinfo: service account", f"{SHOP}/userinfo", None, f"Bearer {short['access_token']}")
    time.sleep(4)
    ask("userinfo: expired", f"{SHOP}/userinfo", None, f"Bearer {short['access_token']}")


def codes() -> None:
    verifier = "v" * 43
    challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")
    common = {"client_id": "web", "redirect_uri": "http://web.example/back"}
    query = common | {"response_type": "code", "scope": "openid", "state": "a b", "nonce": "n"}
    query |= {"code_challenge": challenge, "code_challenge_method": "S256"}
    ask("foreign redirect", f"{SHOP}/auth?{urlencode(query | {'redirect_uri': 'http://other.example/'})}")
    for name, proof in ("code", verifier), ("wrong verifier", "w" * 43):
        cookies.clear()
        page = ask("login page", f"{SHOP}/auth?{urlencode(query)}")
        action = html.unescape(re.findall(r'<form id="kc-form-login"[^>]* action="([^"]*)"', page)[0])
        code = ask("login", action, {"username": "buyer", "password": "buyer-password"})["code"]
        form = common | {"grant_type": "authorization_code", "code": code, "code_verifier": proof}
        token(name, form)
    token("used code", form | {"code_verifier": verifier})


for part in documents, grants, rejections, sessions, codes:
    part()
