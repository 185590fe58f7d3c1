// Package controlplane runs a Kubernetes control plane with simulated nodes on three members, injects
// faults under load, and compares the outcome on kvorum with that on etcd. The method is described in
// tests/compat/controlplane/README.md.
//
// `./dev compat control-plane` runs everything. Without -full, only the unit tests run.
package controlplane
