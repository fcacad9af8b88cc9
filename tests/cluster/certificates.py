"""Makes certificate authorities and certificates while a test runs, so that none is committed and none grows old.

    authority = Authority(folder)
    server, client = authority.issue("server"), authority.issue("client")
    options = server.options(authority)        # for `chainring up` or one process
    context = authority.context(client)        # for a Python client; without `client` it has no certificate
"""
import dataclasses
import datetime
import ipaddress
import os
import pathlib
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

PEM = serialization.Encoding.PEM


def replace_file(path, content):
    """Replaces the file in one step, as tools that renew certificates do."""
    new = pathlib.Path(f"{path}.new")
    new.write_bytes(content)
    os.replace(new, path)


def _builder(name, key, days, begins_in_days):
    now = datetime.datetime.now(datetime.timezone.utc)
    return (x509.CertificateBuilder()
            .subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]))
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now + datetime.timedelta(days=begins_in_days))
            .not_valid_after(now + datetime.timedelta(days=days))
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False))


def _host(text):
    try:
        return x509.IPAddress(ipaddress.ip_address(text))
    except ValueError:
        return x509.DNSName(text)


@dataclasses.dataclass(frozen=True)
class Certificate:
    cert: str  # the paths of two PEM files
    key: str
    der: bytes  # what SSLSocket.getpeercert(True) returns for it

    def options(self, authority=None):
        """The options of a server with this certificate. With an authority, it demands certificates of clients."""
        clients = ["--tls-ca-cert-file", authority.cert] if authority else ["--tls-auth-clients", "no"]
        return ["--tls-cert-file", self.cert, "--tls-key-file", self.key, *clients]


class Authority:
    """Its certificate is the PEM file at the path `cert`, which is FOLDER/NAME.crt.

    With an `issuer` it is an intermediate. With `like` it has the subject and the key of that authority.
    """

    def __init__(self, folder, name="authority", days=3650, issuer=None, like=None):
        self._folder = pathlib.Path(folder)
        self._folder.mkdir(parents=True, exist_ok=True)
        self._key = like._key if like else ec.generate_private_key(ec.SECP256R1())
        self._subject = like._subject if like else name
        self._name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, self._subject)])
        issuer = issuer or self
        usage = x509.KeyUsage(digital_signature=True, content_commitment=False, key_encipherment=False,
                              data_encipherment=False, key_agreement=False, key_cert_sign=True, crl_sign=True,
                              encipher_only=False, decipher_only=False)
        self.pem = (_builder(self._subject, self._key, days, -365).issuer_name(issuer._name)
                    .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
                    .add_extension(usage, critical=True)
                    .sign(issuer._key, hashes.SHA256()).public_bytes(PEM))
        self.cert = str(self._folder / f"{name}.crt")
        replace_file(self.cert, self.pem)

    def issue(self, name, hosts=("localhost", "127.0.0.1", "::1"), days=90, begins_in_days=-30, rsa_bits=None,
              passphrase=None):
        """Writes or replaces FOLDER/NAME.crt and FOLDER/NAME.key, for a server or a client.

        With negative `days`, the certificate has expired.
        """
        key = rsa.generate_private_key(65537, rsa_bits) if rsa_bits else ec.generate_private_key(ec.SECP256R1())
        signed = (_builder(name, key, days, begins_in_days).issuer_name(self._name)
                  .add_extension(x509.SubjectAlternativeName([_host(host) for host in hosts]), critical=False)
                  .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key()),
                                 critical=False)
                  .sign(self._key, hashes.SHA256()))
        made = Certificate(str(self._folder / f"{name}.crt"), str(self._folder / f"{name}.key"),
                           signed.public_bytes(serialization.Encoding.DER))
        encryption = (serialization.BestAvailableEncryption(passphrase.encode()) if passphrase
                      else serialization.NoEncryption())
        replace_file(made.key, key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, encryption))
        replace_file(made.cert, signed.public_bytes(PEM))
        return made

    def context(self, certificate=None):
        """The context of a client that trusts only this authority, and shows `certificate` if it has one."""
        context = ssl.create_default_context(cafile=self.cert)
        if certificate:
            context.load_cert_chain(certificate.cert, certificate.key)
        return context
