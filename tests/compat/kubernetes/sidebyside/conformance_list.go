package main

import (
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

const otherGroup = "other"

// conformanceGroups names the SIGs that have a suite of their own, and the suite of all others.
var conformanceGroups = []string{"api-machinery", "apps", "network", "node", "storage", otherGroup}

// selectConformanceTests returns the names of the tests to run, by group. Its arguments are the
// contents of Kubernetes' conformance.yaml and of omitted.yaml.
func selectConformanceTests(listed, omitted []byte) (map[string][]string, error) {
	var tests []struct{ Codename string }
	if err := yaml.Unmarshal(listed, &tests); err != nil {
		return nil, fmt.Errorf("conformance.yaml: %w", err)
	}
	var names []string
	for _, test := range tests {
		names = append(names, test.Codename)
	}
	var omissions []struct {
		Reason string
		Tests  []string
	}
	if err := yaml.UnmarshalStrict(omitted, &omissions); err != nil {
		return nil, fmt.Errorf("omitted.yaml: %w", err)
	}
	for _, omission := range omissions {
		for _, text := range omission.Tests {
			before := len(names)
			names = slices.DeleteFunc(names, func(name string) bool {
				return strings.Contains(name, text)
			})
			if len(names) == before || omission.Reason == "" {
				return nil, fmt.Errorf("omitted.yaml: %q selects no test, or has no reason", text)
			}
		}
	}
	byGroup := map[string][]string{}
	for _, name := range names {
		group, _, _ := strings.Cut(strings.TrimPrefix(name, "[sig-"), "]")
		if !slices.Contains(conformanceGroups, group) {
			group = otherGroup
		}
		byGroup[group] = append(byGroup[group], name)
	}
	return byGroup, nil
}
