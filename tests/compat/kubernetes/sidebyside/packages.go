package main

import (
	_ "embed"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

//go:embed packages.txt
var packageListText string

// treeModules maps the first element of a package's name to the module whose test/integration has it.
var treeModules = map[string]string{
	"integration":   "k8s.io/kubernetes",
	"apiextensions": "k8s.io/apiextensions-apiserver",
}

// A packageList is the content of packages.txt, which describes its format.
type packageList struct {
	chosen []chosenPackage
	// omitted has entries of the forms PACKAGE and PACKAGE/....
	omitted []string
	// preferred matches the tests that run first in their package, in this order.
	preferred []*regexp.Regexp
}

type chosenPackage struct {
	name     string
	priority int
}

func (p chosenPackage) tree() string {
	tree, _, _ := strings.Cut(p.name, "/")
	return tree
}

func (p chosenPackage) importPath() string {
	return treeModules[p.tree()] + "/test/integration" + strings.TrimPrefix(p.name, p.tree())
}

func mustParsePackageList(text string) (list packageList) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		priority, err := strconv.Atoi(fields[0])
		switch {
		case err == nil && len(fields) == 2 && treeModules[chosenPackage{name: fields[1]}.tree()] != "":
			list.chosen = append(list.chosen, chosenPackage{fields[1], priority})
		case fields[0] == "omit" && len(fields) > 2:
			list.omitted = append(list.omitted, fields[1])
		case fields[0] == "prefer" && len(fields) == 2:
			list.preferred = append(list.preferred, regexp.MustCompile(fields[1]))
		default:
			panic("invalid line in packages.txt: " + line)
		}
	}
	return list
}

// sortTests moves the preferred tests to the front.
func (l packageList) sortTests(tests []string) {
	rank := func(test string) int {
		for i, pattern := range l.preferred {
			if pattern.MatchString(test) {
				return i
			}
		}
		return len(l.preferred)
	}
	slices.SortStableFunc(tests, func(a, b string) int { return rank(a) - rank(b) })
}

func (l packageList) mentions(name string) bool {
	isChosen := func(pkg chosenPackage) bool { return pkg.name == name }
	isOmitted := func(pattern string) bool {
		parent, recursive := strings.CutSuffix(pattern, "/...")
		return name == parent || recursive && strings.HasPrefix(name, parent+"/")
	}
	return slices.ContainsFunc(l.chosen, isChosen) || slices.ContainsFunc(l.omitted, isOmitted)
}

// checkCovers returns an error if the list neither chooses nor omits a test package of the tree,
// whose source is in dir. A new release of Kubernetes therefore cannot add a package unnoticed.
func (l packageList) checkCovers(tree, dir string) error {
	return filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, "_test.go") {
			return err
		}
		if name := path.Join(tree, strings.TrimPrefix(filepath.Dir(file), dir)); !l.mentions(name) {
			return fmt.Errorf("packages.txt neither chooses nor omits %s", name)
		}
		return nil
	})
}
