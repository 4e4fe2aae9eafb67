"""The listeners, and the logins that are tried on each. Paths are relative to the folder of make-keys."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from client import Login
from tokens import token

PROVIDER = "org.apache.kafka.common.config.provider"
OAUTH = "org.apache.kafka.common.security.oauthbearer"
ENVIRONMENT = {"LOGIN_ANN": "secret", "HIDDEN_ANN": "secret"}
BROKER_WIDE = f"""
security.protocol=PLAINTEXT
ssl.client.auth=required
ssl.keystore.type=PEM
ssl.keystore.location=rsa.pem
ssl.truststore.type=PEM
ssl.truststore.location=trust.pem
sasl.enabled.mechanisms=PLAIN
connection.failed.authentication.delay.ms=0
config.providers=file,dir,env,narrow, spaced
config.providers.spaced.class={PROVIDER}.FileConfigProvider
config.providers.file.class={PROVIDER}.FileConfigProvider
config.providers.dir.class={PROVIDER}.DirectoryConfigProvider
config.providers.env.class={PROVIDER}.EnvVarConfigProvider
config.providers.env.param.allowlist.pattern=LOGIN_.*
config.providers.narrow.class={PROVIDER}.FileConfigProvider
config.providers.narrow.param.allowed.paths=@FOLDER/secrets
"""


@dataclass
class Listener:
    name: str
    protocol: str
    # Each gets the listener's prefix.
    settings: list[str]
    # Without logins, the question is whether the broker starts.
    logins: dict[str, Login] = field(default_factory=dict)


def store(kind: str, file: str, password: str = "changeit") -> list[str]:
    form = {"pem": "PEM", "p12": "PKCS12", "jks": "JKS"}[file[-3:]]
    secret = [f"ssl.{kind}.password={password}"] if password and form != "PEM" else []
    return [f"ssl.{kind}.location={file}", f"ssl.{kind}.type={form}", *secret]


def jaas(options: str) -> str:
    return f"plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required {options}"


def plain(user: str = "ann", password: str = "secret", tls: bool = False, certificate: str = "") -> Login:
    return Login(tls, certificate, mechanism="PLAIN", message=f"\0{user}\0{password}")


def certificates(names: str) -> dict[str, Login]:
    return {name: Login(certificate=name) for name in names.split()} | {"no certificate": Login(tls=True)}


def with_tls() -> Iterator[Listener]:
    logins = certificates("rsa p256 p384 p521 ed25519 v1 expired v1-expired sha1 server-only encrypt-only")
    logins |= certificates("pinned self-signed middle") | {"plaintext": Login()}
    for issuer in ("other-ca", "middle", "middle-p521", "too-deep", "p256", "v1"):
        logins |= certificates(f"by-{issuer} v1-by-{issuer}")
    logins |= {f"{name}, TLS 1.2": Login(certificate=name, tls12="DEFAULT") for name in ("v1", "p256", "p384", "p521")}
    yield Listener("mutual", "SSL", [], logins)
    few = certificates("rsa p256 by-other-ca")
    yield Listener("requested", "SSL", ["ssl.client.auth=requested"], few)
    for file in ("trust.p12", "trust.jks", "ca-first.jks", "legacy.p12"):
        yield Listener(f"truststore {file}", "SSL", store("truststore", file), few)
    yield Listener("truststore without password", "SSL", store("truststore", "trust.jks", ""), few)

    anonymous = "ssl.client.auth=none"
    pem = [f"{name}.pem" for name in ("v1", "crlf", "bags", "by-middle", "p384", "p521", "3des")]
    for file in (*pem, "ed25519.p12", "openssl.p12", "legacy.p12", "ca-first.p12", "ca-first.jks", "ec.jks"):
        password = ["ssl.key.password=keypass"] if file in ("3des.pem", "ca-first.jks") else []
        signed = file != "ec.jks"
        logins = {"TLS 1.3": Login(tls=True, verifies=signed), "TLS 1.2": Login(tls12="DEFAULT", verifies=signed)}
        yield Listener(f"keystore {file}", "SSL", [anonymous, *store("keystore", file), *password], logins)
    yield Listener("wrong store password", "SSL", store("truststore", "trust.jks", "other"))
    yield Listener("wrong key password", "SSL", store("keystore", "ca-first.jks"))

    logins = {"any": Login(tls=True)} | {f"TLS 1.2, {it}": Login(tls12=it) for it in ("AES128", "AES256")}
    for setting in (
        "ssl.enabled.protocols=TLSv1.3",
        "ssl.enabled.protocols=TLSv1.2, TLSv1.1",
        "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
        "ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    ):
        yield Listener(setting, "SSL", [anonymous, setting], logins)


def with_passwords() -> Iterator[Listener]:
    ann = jaas('username="adm" password="pw" user_ann="secret";')
    logins = {"password": plain(tls=True), "both": plain(certificate="rsa"), "certificate": Login(certificate="rsa")}
    yield Listener("broker-wide client auth", "SASL_SSL", [ann], logins)
    yield Listener("own client auth", "SASL_SSL", [ann, "ssl.client.auth=required"], logins)
    logins = {
        "right": plain(),
        "wrong": plain(password="Secret"),
        "empty": plain(password=""),
        "unknown": plain("bob"),
        "login user": plain("adm", "pw"),
        "no login": Login(),
        "other mechanism": Login(mechanism="SCRAM-SHA-256", message="n,,n=ann,r=abc"),
    }
    yield Listener("plain", "SASL_PLAINTEXT", [ann], logins)
    for prefix in ("", "plain.", "oauthbearer."):
        setting = f"{prefix}connections.max.reauth.ms=60000"
        yield Listener(setting, "SASL_PLAINTEXT", [ann, setting], {"right": plain()})

    options = r"""\
        user_spaces = "secret" user_single='secret' user_bare=secret "user_a@b"="secret" user_a.b-1="secret" \
        user_octal="\\163ecret" user_twice="first" user_twice="secret" /* user_block="secret" */ \
        // user_line="secret" \n / user_slash="secret" \n \
        user_signs="a=b; /* \\"\\t\u00e4" user_utf8="ä"; // user_end="secret" """
    users = ("spaces", "single", "bare", "a@b", "a.b-1", "octal", "twice", "block", "line", "slash", "end")
    logins = {user: plain(user) for user in users} | {"signs": plain("signs", 'a=b; /* "\tä')}
    logins |= {"UTF-8": plain("utf8", "ä"), "UTF-8 read as ISO 8859-1": plain("utf8", "Ã¤")}
    yield Listener("jaas", "SASL_PLAINTEXT", [jaas(options)], logins)
    yield Listener("jaas without semicolon", "SASL_PLAINTEXT", [jaas('user_ann="secret" // ;')])
    yield Listener("jaas with a bare number", "SASL_PLAINTEXT", [jaas("user_ann=123;")])

    placeholders = {
        "file": "${file:secrets.properties:ann}",
        "directory": "${dir:secrets:ann}",
        "variable": "${env:LOGIN_ANN}",
        "hidden-variable": "${env:HIDDEN_ANN}",
        "hidden-file": "${narrow:secrets.properties:ann}",
        "space-in-list": "${spaced:secrets.properties:ann}",
        "no-key": "${file:secrets.properties:bob}",
        "no-provider": "${vault:a:b}",
    }
    options = " ".join(f'user_{user}="{text}"' for user, text in placeholders.items())
    logins = {user: plain(user) for user in placeholders}
    logins |= {f"{user}, the placeholder": plain(user, text) for user, text in placeholders.items()}
    yield Listener("providers", "SASL_PLAINTEXT", [jaas(f"{options};")], logins)
    yield Listener("provider without its file", "SASL_PLAINTEXT", [jaas('user_ann="${file:missing:ann}";')])


def with_tokens() -> Iterator[Listener]:
    def listener(name: str, settings: list[str], logins: dict[str, Login], options: str = "") -> Listener:
        module = f'{OAUTH}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="x" {options};'
        common = ["sasl.enabled.mechanisms=OAUTHBEARER", f"oauthbearer.sasl.jaas.config={module}"]
        return Listener(name, "SASL_PLAINTEXT", common + settings, logins)

    def claims(algorithm: str) -> dict[str, Login]:
        return {
            "good": token(algorithm),
            "expired": token(algorithm, exp=-1),
            "nbf ahead": token(algorithm, nbf=1),
            "nbf past": token(algorithm, nbf=-1),
            "nbf as text": token(algorithm, nbf="soon"),
            "iat ahead": token(algorithm, iat=1),
            "iat after exp": token(algorithm, iat=4),
            "no exp": token(algorithm, exp=None),
            "no iat": token(algorithm, iat=None),
            "no sub": token(algorithm, sub=None),
            "aud": token(algorithm, aud="account"),
            "empty aud": token(algorithm, aud=[]),
            "empty scope": token(algorithm, scope=""),
            "repeated scope": token(algorithm, scope=["a", "a"]),
        }

    keys = "sasl.oauthbearer.jwks.endpoint.url=file://@FOLDER/jwks.json"
    signed = [keys, f"oauthbearer.sasl.server.callback.handler.class={OAUTH}.OAuthBearerValidatorCallbackHandler"]
    logins = claims("RS256") | {"other key": token(key="ca"), "unsigned": token("none")}
    logins |= {f"kid {it}": token(kid=it) for it in (None, "unknown", "leading zero", "for encryption", "for RS512")}
    for name in (*(f"{family}S{bits}" for family in "RPEH" for bits in (256, 384, 512)), "EdDSA"):
        logins |= {name: token(name), f"{name}, wrong signature": token(name, spoil=b"x")}
    yield listener("signed", signed, logins)
    expected = ["sasl.oauthbearer.expected.audience=kafka, bus", "oauthbearer.sasl.oauthbearer.expected.issuer=idp"]
    logins = {f"aud {it}": token(aud=it, iss="idp") for it in ("bus", ["a", "kafka"], "a", None)}
    yield listener(
        "expecting", signed + expected, logins | {f"iss {it}": token(aud="bus", iss=it) for it in ("a", None)}
    )
    logins = {f"nbf in {hours} h": token(nbf=hours) for hours in (1, 2)}
    yield listener("skew", [*signed, "sasl.oauthbearer.clock.skew.seconds=5000"], logins)
    yield listener("no handler", [keys, *expected], claims("none") | {"signed": token(aud="bus", iss="idp")})
    options = 'unsecuredValidatorRequiredScope="a" unsecuredValidatorPrincipalClaimName="name"'
    logins = {f"scope {it}": token("none", name="ann", scope=it) for it in ("a", "a b", ["a", "b"], None)}
    logins |= {"no name": token("none", scope="a"), "iat ahead": token("none", name="ann", scope="a", iat=1)}
    yield listener("unsigned", [], logins, f'{options} unsecuredValidatorAllowableClockSkewMs="5000000"')


def listeners() -> list[Listener]:
    return [*with_tls(), *with_passwords(), *with_tokens()]
