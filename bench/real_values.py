"""Real JSON documents, web pages and pickles from Debian packages, as values for a cache.

The packages are downloaded into build/values on first use. They are only read: nothing is installed or unpickled.
"""

import json
import pathlib
import pickle
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator

FOLDER = pathlib.Path(__file__).resolve().parent.parent / "build" / "values"
PACKAGE_BYTES_MAX = 16 << 20  # No package, and so no template, dominates the values.
VALUE_BYTES_MIN = 200
VALUE_BYTES_MAX = 512 << 10
DOCUMENT_BYTES_MAX = 32 << 10  # A larger JSON document is split into its members.

# The patterns leave out files that repeat the same records in another form.
JSON_PACKAGES = {"python3-botocore": "*.json", "node-mdn-browser-compat-data": "data.json",
                 "node-caniuse-db": "features-json/*.json"}
HTML_PACKAGES = ("python-django-doc", "sqlite3-doc", "git-doc", "cppreference-doc-en-html")
PICKLE_PACKAGE = "python-babel-localedata"


def unpacked(package: str) -> pathlib.Path:
    if not (FOLDER / package).exists():
        FOLDER.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=FOLDER) as name:
            work = pathlib.Path(name)
            try:
                subprocess.run(["apt-get", "-qq", "download", package], cwd=work, stdout=sys.stderr, check=True)
                subprocess.run(["dpkg-deb", "-x", next(work.glob("*.deb")), work / "files"], check=True)
            except (OSError, subprocess.CalledProcessError) as error:
                sys.exit(f"bench: cannot get the Debian package {package}: {error}")
            (work / "files").rename(FOLDER / package)
    return FOLDER / package


def documents_in(tree: object) -> Iterator[bytes]:
    text = json.dumps(tree, separators=(",", ":"), ensure_ascii=False).encode()
    if len(text) <= DOCUMENT_BYTES_MAX or not isinstance(tree, (dict, list)):
        yield text
        return
    for member in tree.values() if isinstance(tree, dict) else tree:
        yield from documents_in(member)


def values_of(package: str, pattern: str, split: Callable[[bytes], list[bytes]] = lambda file: [file]) -> list[bytes]:
    """Returns distinct values from randomly chosen files of the package."""
    paths = sorted(path for path in unpacked(package).rglob(pattern) if path.is_file() and not path.is_symlink())
    if not paths:
        sys.exit(f"bench: the package {package} has no file {pattern}")
    random.Random(1).shuffle(paths)
    values: dict[bytes, None] = {}
    size = 0
    for value in (value for path in paths for value in split(path.read_bytes())):
        if VALUE_BYTES_MIN <= len(value) <= VALUE_BYTES_MAX and value not in values:
            values[value] = None
            size += len(value)
            if size >= PACKAGE_BYTES_MAX:
                break
    return list(values)


def by_kind() -> dict[str, list[bytes]]:
    """No two values are equal. Every fourth JSON document becomes a pickle instead, as Django would store it."""
    documents: list[bytes] = []
    for package, pattern in JSON_PACKAGES.items():
        documents += values_of(package, pattern, lambda file: list(documents_in(json.loads(file))))
    pickles = [pickle.dumps(json.loads(document), protocol=5) for document in documents[::4]]
    del documents[::4]
    return {"json": documents,
            "html": [page for package in HTML_PACKAGES for page in values_of(package, "*.html")],
            "pickles": pickles + values_of(PICKLE_PACKAGE, "*.dat")}
