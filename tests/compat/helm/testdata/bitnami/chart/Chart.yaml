# A parent chart that embeds etcd as APISIX's chart does.
apiVersion: v2
name: gateway
version: 1.0.0
dependencies: [{name: etcd, version: 1.0.0, condition: etcd.enabled}]
