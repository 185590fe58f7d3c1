# The conformance tests that do not run. Each text selects the tests whose names contain it, and the
# runner fails if a text selects none.

- reason: The test needs a second node.
  tests:
  - Conformance Tests should have at least two untainted nodes
  - Daemon set should rollback without unnecessary restarts

- reason: The test always pulls its image from a registry.
  tests:
  - ImageVolume should succeed with pod and pull policy of Always

- reason: The test needs a feature that is disabled in kubelet 1.34.
  tests:
  - Projected PodCertificate
  - "[FeatureGate:ClusterTrustBundleProjection] should"

- reason: The node's network has no portmap plugin.
  tests:
  - HostPort validates that there is no conflict between pods with same hostPort
