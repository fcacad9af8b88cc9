# Values for a trial on one small machine. The pods request 0.3 CPUs and 1.25 GiB, and hold about 150 MB of data.
# There are still three copies, so you can try failovers and rollouts. An upgrade can change all of these values.
coordinators:
  cpu: 25m
  memory: 128Mi
nodes:
  cpu: 50m
  memory: 256Mi
routers:
  replicas: 1
  cpu: 75m
  memory: 128Mi
spread:
  machines: preferred
# The only machine could never be drained with them.
disruptionBudgets: false
