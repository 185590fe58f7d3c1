// Command sidebyside runs Kubernetes' own tests on kvorum and on etcd, and compares the results.
package main

// suites returns every suite.
func suites(workspace Workspace) []Suite {
	var all []Suite
	return all
}

func main() {}
