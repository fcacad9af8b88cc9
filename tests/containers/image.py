"""Builds the Containerfile without a container engine and without a registry. It needs root.

The base image is a minimal Debian of this machine's release, which mmdebstrap installs once in build/containers.
The result is BUNDLE, which image_test.py runs.
"""

import argparse
import json
import pathlib
import platform
import shutil
import subprocess

from tools import ROOT

FOLDER = ROOT / "build" / "containers"
BUNDLE = FOLDER / "bundle"  # for runc: rootfs and config.json
CONFIGURATION = BUNDLE / "image.json"  # what the Containerfile says about running the image
BASE = "chainring-test-base"
IMAGE = "chainring-test"
OWN_CODENAME = platform.freedesktop_os_release()["VERSION_CODENAME"]
# As in Debian's slim images.
LEFT_OUT = ("doc", "info", "locale", "man")


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def buildah(*words):
    """The command line. The images are kept apart from those of the user."""
    return ["buildah", "--root", FOLDER / "storage", "--runroot", FOLDER / "run", "--storage-driver", "vfs", *words]


def base_archive(codename=OWN_CODENAME):
    """A minimal system of that release. It reaches Debian's packages in the same way as this machine."""
    archive = FOLDER / f"{codename}.tar"
    if archive.exists():
        return archive
    FOLDER.mkdir(parents=True, exist_ok=True)
    sources = [path for path in map(pathlib.Path, ("/etc/apt/sources.list", "/etc/apt/sources.list.d/debian.sources"))
               if codename == OWN_CODENAME and path.exists() and path.stat().st_size > 0]
    options = [f"--aptopt={line}" for line in output_of("apt-config", "dump").splitlines()
               if line.startswith(("Acquire::Check-", "Acquire::http"))]
    options += [f"--dpkgopt=path-exclude=/usr/share/{folder}/*" for folder in LEFT_OUT]
    unfinished = FOLDER / f"unfinished-{codename}.tar"
    subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", "--dpkgopt=force-unsafe-io", *options,
                    "--dpkgopt=path-include=/usr/share/doc/*/copyright", codename, unfinished, *sources], check=True)
    return unfinished.rename(archive)


def remove(*folders):
    for folder in folders:
        if folder.exists():
            shutil.rmtree(folder)


def build(*options):
    """Builds IMAGE. `options` go to `buildah bud`. Only Docker's format of images has a health check."""
    archive = base_archive()
    remove(FOLDER / "storage", FOLDER / "run")
    container = output_of(*buildah("from", "scratch"))
    output_of(*buildah("add", "--quiet", container, archive, "/"))
    output_of(*buildah("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", container))
    output_of(*buildah("commit", "--quiet", "--rm", container, BASE))
    subprocess.run(buildah("bud", "--isolation", "chroot", "--format", "docker", "--pull-never", "--build-arg",
                           f"BASE={BASE}", "--tag", IMAGE, *options, ROOT), check=True)


def micromamba_folder():
    """Stands in for micromamba's image, with this machine's program and certificate authorities."""
    folder = FOLDER / "micromamba"
    authorities = "/etc/ssl/certs/ca-certificates.crt"
    for name, source in (("/bin/micromamba", shutil.which("micromamba")), (authorities, authorities)):
        if source is None:
            raise SystemExit("compiling in the image needs micromamba on the PATH of root")
        (folder / name[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, folder / name[1:])
    return folder


def unpack():
    layout = FOLDER / "layout"
    remove(layout, BUNDLE)
    output_of(*buildah("push", "--quiet", "--disable-compression", IMAGE, f"oci:{layout}:{IMAGE}"))
    output_of("umoci", "unpack", "--image", f"{layout}:{IMAGE}", BUNDLE)
    description = json.loads(output_of(*buildah("inspect", "--type", "image", IMAGE)))
    CONFIGURATION.write_text(json.dumps(description["Docker"]["config"]))
    remove(layout, FOLDER / "storage", FOLDER / "run")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--package", metavar="FOLDER", help="use the Debian package in this folder; compile nothing")
    parser.add_argument("--bases", metavar="CODENAME", nargs="+", help="only install these minimal systems")
    arguments = parser.parse_args()
    if arguments.bases:
        for codename in arguments.bases:
            base_archive(codename)
        return
    context = f"package={arguments.package}" if arguments.package else f"micromamba={micromamba_folder()}"
    build("--build-context", context)
    unpack()


if __name__ == "__main__":
    main()
