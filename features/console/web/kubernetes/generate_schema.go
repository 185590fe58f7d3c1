//go:build ignore

// This program writes schema.json and LICENSE into the current directory:
//
//	cd features/console/web/kubernetes && go run generate_schema.go
//
// It downloads Kubernetes' Go modules and reads their struct tags, which give both the protobuf
// numbers and the JSON names. It compiles none of them. schema.ts describes the output.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The newest version comes first. The others add only the kinds and fields that it has removed,
// since a database keeps an object in the form in which it was last written.
var versions = []string{"v0.37.2", "v0.34.3", "v0.31.0", "v0.28.0", "v0.24.0"}

// The directories of each module that contain GROUP/VERSION packages with stored kinds.
var modules = map[string]string{
	"k8s.io/api":                     ".",
	"k8s.io/apiextensions-apiserver": "pkg/apis",
	"k8s.io/apimachinery":            "",
	"k8s.io/kube-aggregator":         "pkg/apis",
}

// The types with a MarshalJSON method, all of which custom_json.ts implements. The fields are given
// here if struct tags do not describe the encoding.
var customJSON = map[string][]field{
	"Time":                         timestamp,
	"MicroTime":                    timestamp,
	"Duration":                     {{1, "duration", "int64", ""}},
	"Quantity":                     {{1, "string", "string", ""}},
	"RawExtension":                 rawBytes,
	"FieldsV1":                     rawBytes,
	"JSON":                         rawBytes,
	"IntOrString":                  nil,
	"JSONSchemaPropsOrArray":       nil,
	"JSONSchemaPropsOrBool":        nil,
	"JSONSchemaPropsOrStringArray": nil,
}

var (
	timestamp = []field{{1, "seconds", "int64", ""}, {2, "nanos", "int32", ""}}
	rawBytes  = []field{{1, "raw", "bytes", ""}}
	scalars   = map[string]string{
		"string": "string", "bool": "bool", "int32": "int32", "int64": "int64", "float64": "double",
	}
	// The decoder supports at most one prefix.
	supportedType = regexp.MustCompile(`^(\*|\[\]|\{\})?\w[\w./-]*$`)
)

type field struct {
	number           int
	name, kind, omit string
}

func (f field) MarshalJSON() ([]byte, error) {
	if f.omit == "" {
		return json.Marshal([]any{f.number, f.name, f.kind})
	}
	return json.Marshal([]any{f.number, f.name, f.kind, f.omit})
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// download returns the directory of a module.
func download(module, version string) string {
	cmd := exec.Command("go", "mod", "download", "-json", module+"@"+version)
	cmd.Dir = os.TempDir()
	output, err := cmd.Output()
	if err != nil {
		log.Fatalf("cannot download %s@%s: %v\n%s", module, version, err, output)
	}
	var result struct{ Dir string }
	check(json.Unmarshal(output, &result))
	return result.Dir
}

// goPackage holds the declarations of one package.
type goPackage struct {
	prefix      string // The apiVersion, or the package's name if it has no API group.
	types       map[string]declaration
	marshalJSON map[string]bool
}

// declaration is a type expression, with the scope that resolves its names.
type declaration struct {
	expr    ast.Expr
	pkg     *goPackage
	imports map[string]string
}

func (d declaration) with(expr ast.Expr) declaration {
	return declaration{expr, d.pkg, d.imports}
}

func parsePackage(dir string) *goPackage {
	pkg := &goPackage{path.Base(dir), map[string]declaration{}, map[string]bool{}}
	for _, name := range must(filepath.Glob(filepath.Join(dir, "*.go"))) {
		if strings.HasSuffix(name, "_test.go") || strings.Contains(filepath.Base(name), "generated") {
			continue
		}
		pkg.addFile(must(parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)))
	}
	return pkg
}

func (p *goPackage) addFile(file *ast.File) {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		importPath := must(strconv.Unquote(spec.Path.Value))
		if spec.Name != nil {
			imports[spec.Name.Name] = importPath
		} else {
			imports[path.Base(importPath)] = importPath
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.TypeSpec:
			p.types[node.Name.Name] = declaration{node.Type, p, imports}
		case *ast.ValueSpec:
			if node.Names[0].Name == "GroupName" {
				p.prefix = path.Join(must(strconv.Unquote(node.Values[0].(*ast.BasicLit).Value)), p.prefix)
			}
		case *ast.FuncDecl:
			if node.Name.Name == "MarshalJSON" && node.Recv != nil {
				p.marshalJSON[baseName(node.Recv.List[0].Type)] = true
			}
			return false
		}
		return true
	})
}

// baseName returns T for T, *T and pkg.T, and "" for other types.
func baseName(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.Ident:
		return expr.Name
	case *ast.StarExpr:
		return baseName(expr.X)
	case *ast.SelectorExpr:
		return expr.Sel.Name
	}
	return ""
}

// release collects the messages of one version of the modules.
type release struct {
	dirs     map[string]string
	packages map[string]*goPackage
	messages map[string][]field
}

func readRelease(version string) *release {
	r := &release{map[string]string{}, map[string]*goPackage{}, map[string][]field{}}
	for module := range modules {
		r.dirs[module] = download(module, version)
	}
	for module, apis := range modules {
		if apis == "" {
			continue
		}
		for _, proto := range must(filepath.Glob(filepath.Join(r.dirs[module], apis, "*/v*/generated.proto"))) {
			pkg := r.load(module + strings.TrimPrefix(filepath.Dir(proto), r.dirs[module]))
			for name, decl := range pkg.types {
				if isKind(decl.expr) {
					r.named(pkg, name, false)
				}
			}
		}
	}
	return r
}

func isKind(expr ast.Expr) bool {
	object, ok := expr.(*ast.StructType)
	has := func(name string) bool {
		return slices.ContainsFunc(object.Fields.List, func(f *ast.Field) bool { return baseName(f.Type) == name })
	}
	return ok && has("TypeMeta") && has("ObjectMeta")
}

func (r *release) load(importPath string) *goPackage {
	if r.packages[importPath] == nil {
		parts := strings.SplitN(importPath, "/", 3)
		r.packages[importPath] = parsePackage(filepath.Join(r.dirs[path.Join(parts[:2]...)], parts[2]))
	}
	return r.packages[importPath]
}

// typeOf returns the schema's notation for a type, and adds the messages that it refers to.
func (r *release) typeOf(d declaration, inMap bool) string {
	switch expr := d.expr.(type) {
	case *ast.StarExpr:
		return "*" + r.typeOf(d.with(expr.X), false)
	case *ast.MapType:
		return "{}" + r.typeOf(d.with(expr.Value), true)
	case *ast.ArrayType:
		if baseName(expr.Elt) == "byte" {
			return "bytes"
		}
		return "[]" + r.typeOf(d.with(expr.Elt), false)
	case *ast.SelectorExpr:
		return r.named(r.load(d.imports[baseName(expr.X)]), expr.Sel.Name, inMap)
	case *ast.Ident:
		if scalar, ok := scalars[expr.Name]; ok {
			return scalar
		}
		return r.named(d.pkg, expr.Name, inMap)
	}
	log.Fatalf("%s uses the unsupported type %T", d.pkg.prefix, d.expr)
	return ""
}

func (r *release) named(pkg *goPackage, name string, inMap bool) string {
	message := pkg.prefix + "." + name
	decl, declared := pkg.types[name]
	fields, custom := customJSON[name]
	if !declared || custom != pkg.marshalJSON[name] {
		log.Fatalf("%s is not declared, or customJSON is wrong about it", message)
	}
	if _, seen := r.messages[message]; seen {
		return message
	}
	object, isStruct := decl.expr.(*ast.StructType)
	if fields == nil && isStruct {
		r.messages[message] = nil // Ends the recursion of a type that refers to itself.
		fields = r.fields(message, decl, object, custom)
	} else if fields == nil {
		underlying := r.typeOf(decl, inMap)
		if !inMap || !strings.HasPrefix(underlying, "[]") {
			return underlying
		}
		fields = []field{{1, "[]", underlying, ""}} // Protobuf has no maps of lists.
	}
	r.messages[message] = fields
	return message
}

func (r *release) fields(message string, scope declaration, object *ast.StructType, custom bool) []field {
	fields := []field{}
	for _, source := range object.Fields.List {
		var tag reflect.StructTag
		if source.Tag != nil {
			tag = reflect.StructTag(must(strconv.Unquote(source.Tag.Value)))
		}
		options := strings.Split(tag.Get("json"), ",")
		protobuf := strings.Split(tag.Get("protobuf"), ",")
		if baseName(source.Type) == "TypeMeta" && len(protobuf) == 1 {
			continue // The envelope has the apiVersion and kind.
		}
		if len(protobuf) < 2 {
			log.Fatalf("%s has a field without a protobuf number: %v", message, source.Names)
		}
		f := field{must(strconv.Atoi(protobuf[1])), options[0], r.typeOf(scope.with(source.Type), false), ""}
		if f.name == "" && len(source.Names) > 0 {
			f.name = source.Names[0].Name
		}
		if slices.Contains(options[1:], "omitzero") {
			f.omit = "zero"
		} else if !slices.Contains(options[1:], "omitempty") && f.name != "" && !custom {
			f.omit = "never"
		}
		if !supportedType.MatchString(f.kind) {
			log.Fatalf("%s.%s has the unsupported type %s", message, f.name, f.kind)
		}
		fields = append(fields, f)
	}
	return fields
}

// addRemoved adds the messages and fields that only the older release has.
func addRemoved(messages, older map[string][]field) {
	for name, fields := range older {
		current, exists := messages[name]
		if !exists {
			messages[name] = fields
			continue
		}
		for _, old := range fields {
			if !slices.ContainsFunc(current, func(f field) bool { return f.number == old.number }) {
				old.omit = "" // Newer objects must not show the field as null.
				messages[name] = append(messages[name], old)
			}
		}
	}
}

// format returns JSON with one message per line.
func format(messages map[string][]field) []byte {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		lines = append(lines, fmt.Sprintf("%q:%s", name, must(json.Marshal(messages[name]))))
	}
	const notice = "Generated from the Go modules of Kubernetes. Copyright The Kubernetes Authors. Apache License 2.0."
	return fmt.Appendf(nil, "{\"notice\":%q,\n\"versions\":%s,\n\"messages\":{\n%s\n}}\n",
		notice, must(json.Marshal(versions)), strings.Join(lines, ",\n"))
}

func main() {
	log.SetFlags(0)
	if _, err := os.Stat("generate_schema.go"); err != nil {
		log.Fatal("run this program in features/console/web/kubernetes")
	}
	messages := map[string][]field{}
	for _, version := range versions {
		addRemoved(messages, readRelease(version).messages)
	}
	check(os.WriteFile("schema.json", format(messages), 0o644))
	license := must(os.ReadFile(filepath.Join(download("k8s.io/api", versions[0]), "LICENSE")))
	check(os.WriteFile("LICENSE", license, 0o644))
}
