etcd: {enabled: true}
externalEtcd: {host: []}
