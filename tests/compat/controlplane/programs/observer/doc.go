// Observer runs client-go informers, and serves their contents and counters as JSON.
//
//	observer KUBECONFIG ADDRESS
//
// Its code has the build tag "clientgo", so that CI's linters neither download nor compile client-go.
package main
