# The conditions under which etcd's own rules (contrib/mixin) alert although the shipped rules do not.
groups:
  - name: etcd
    rules:
      - alert: etcdMembersDown
        expr: sum by (To) (rate(etcd_network_peer_sent_failures_total[2m])) > 0.01
        labels: {rules: etcd}
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: |
          sum by (instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{
            grpc_code=~"DataLoss|DeadlineExceeded|FailedPrecondition|Internal|ResourceExhausted|Unavailable|Unknown"}[5m]))
            > 0.01 * sum by (instance, grpc_service, grpc_method) (rate(grpc_server_handled_total[5m]))
        labels: {rules: etcd}
      - alert: etcdGRPCRequestsSlow
        expr: |
          histogram_quantile(0.99,
            rate(grpc_server_handling_seconds_bucket{grpc_type="unary", grpc_method!="Defragment"}[5m])) > 0.15
        labels: {rules: etcd}
      - alert: etcdDatabaseHighFragmentationRatio
        expr: (etcd_mvcc_db_total_size_in_use_in_bytes > 100 * 2^20) < etcd_mvcc_db_total_size_in_bytes / 2
        labels: {rules: etcd}
