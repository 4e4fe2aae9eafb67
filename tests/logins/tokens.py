"""Signs tokens with the keys of make-keys. OpenSSL does the cryptography."""

import base64
import hmac
import json
import re
import subprocess
import time

from client import Login

SHARED_KEY = b"s" * 64
# The size of a coordinate, in bytes.
CURVES = {"p256": 32, "p384": 48, "p521": 66}
KEYS = {"ES256": "p256", "ES384": "p384", "ES512": "p521", "EdDSA": "ed25519"}


def openssl(words: str, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words.split()], input=given, stdout=subprocess.PIPE, check=True).stdout


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def key_set() -> str:
    def public(key: str) -> bytes:
        return openssl(f"pkey -in {key}.key -pubout -outform DER")

    rsa = {"kty": "RSA", "n": encoded(public("rsa")[-261:-5]), "e": "AQAB"}
    keys = [
        rsa,
        rsa | {"kid": "leading zero", "n": encoded(public("rsa")[-262:-5])},
        rsa | {"kid": "for encryption", "use": "enc"},
        rsa | {"kid": "for RS512", "alg": "RS512"},
        {"kty": "oct", "k": encoded(SHARED_KEY)},
        {"kty": "OKP", "crv": "Ed25519", "x": encoded(public("ed25519")[-32:])},
    ]
    for key, size in CURVES.items():
        point = public(key)[-2 * size :]
        keys.append({"kty": "EC", "crv": f"P-{key[1:]}", "x": encoded(point[:size]), "y": encoded(point[size:])})
    return json.dumps({"keys": [{"kid": "k"} | key for key in keys]})


def signature(algorithm: str, key: str, message: bytes) -> bytes:
    if algorithm == "none":
        return b""
    if algorithm == "EdDSA":
        with open("message", "wb") as file:
            file.write(message)
        return openssl(f"pkeyutl -sign -rawin -in message -inkey {key}.key")
    family, digest = algorithm[:2], f"sha{algorithm[2:]}"
    if family == "HS":
        return hmac.digest(SHARED_KEY, message, digest)
    padding = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" if family == "PS" else ""
    signed = openssl(f"dgst -{digest} -sign {key}.key {padding}", message)
    if family != "ES":
        return signed
    numbers = re.findall(rb"INTEGER +:(\w+)", openssl("asn1parse -inform DER", signed))
    return b"".join(int(number, 16).to_bytes(CURVES[key], "big") for number in numbers)


def token(
    algorithm: str = "RS256", key: str = "", kid: str | None = "k", spoil: bytes = b"", **claims: object
) -> Login:
    """A claim of None is left out, and a number is hours from now. `spoil` is signed, but not sent."""
    now = int(time.time())
    claims = {"sub": "ann", "iat": -2, "exp": 3} | claims
    claims = {name: now + 3600 * value if isinstance(value, int) else value for name, value in claims.items()}
    parts = (
        {name: it for name, it in part.items() if it is not None} for part in ({"alg": algorithm, "kid": kid}, claims)
    )
    signed = ".".join(encoded(json.dumps(part).encode()) for part in parts)
    proof = encoded(signature(algorithm, key or KEYS.get(algorithm, "rsa"), signed.encode() + spoil))
    return Login(mechanism="OAUTHBEARER", message=f"n,,\1auth=Bearer {signed}.{proof}\1\1")
