# A small chart with the object names, labels, variables, volumes and preStop hook of Bitnami's.
apiVersion: v2
name: etcd
version: 1.0.0
