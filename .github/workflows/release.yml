# Publishes the files of `./dev release` and the image for a tag such as v1.2.3. packaging/README.md has the steps of a
# release, and ci.yml explains the container.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: debian:12  # the oldest supported system, because the archive needs a C library at least as new as this one
      options: --privileged --init
    steps:
      - name: Install git
        run: |
          apt-get update -q
          DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends ca-certificates git

      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - name: Check that the tag is the version in base/release.h
        run: grep -F "kChainringVersion = \"${GITHUB_REF_NAME#v}\"" base/release.h

      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none

      - name: Make the files
        run: ./dev release

      # The upload comes before the tools of the tests are installed, so that these cannot change what is published.
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: build/dist
          if-no-files-found: error

      - name: Test the files
        run: |
          ./dev test containers archive --package build/dist
          ./dev test containers image --package build/dist

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: build/dist

      - name: Check the checksums
        working-directory: build/dist
        run: sha256sum --check SHA256SUMS

      - name: Build the image from the package
        run: |
          image="${REGISTRY:?set the variable IMAGE_REGISTRY}/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker buildx build --load --file Containerfile --build-context package=build/dist --tag "$image" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$image" --version
          echo "IMAGE=$image" >>"$GITHUB_ENV"

      # The image comes first, so that no release names an image that does not exist.
      - name: Publish the image and the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$IMAGE"
          gh release create "$GITHUB_REF_NAME" build/dist/* --verify-tag --title "Chainring ${GITHUB_REF_NAME#v}" \
            --notes "The image is $IMAGE. The package is for Debian 12. Other systems use the archive."
