apiVersion: v2
name: chainring
description: A distributed cache that speaks the Redis protocol and loses no acknowledged write in a failover
type: application
# Both versions are those of the program, and so is the wire version. tests/package/chart_files_test.py compares them.
version: 0.7.0
appVersion: "0.7.0"
annotations:
  chainring/wire-version: "36"
# The routers use the preStop action `sleep`.
kubeVersion: ">=1.30.0-0"
keywords: [cache, redis]
