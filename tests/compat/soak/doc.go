// Package soak ages a real cluster under a steady workload, and fails if a resource of a member
// keeps growing after the live data has stopped growing. README.md describes the method.
//
// A run (run.go) starts the members (cluster.go), and drives them with ordinary clients
// (workload.go), clients that disconnect (disconnects.go) and an operator (operator.go). The
// sampler (sampler.go) appends measurements to a journal (journal.go). The verdict (verdict.go,
// growth.go) and the plot (plot.go) depend only on that journal.
package soak
