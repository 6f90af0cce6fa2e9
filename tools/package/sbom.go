package main

import (
	"bytes"
	"debug/buildinfo"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/package-url/packageurl-go"
)

const (
	// chartLibrary is the only code in the executables that is not a Go module. Its first line has its version.
	chartLibrary = "core/ops/console/frame/static/uplot/uPlot.iife.min.js"
	// rootsModule is the source of the image's root certificates.
	rootsModule = "golang.org/x/crypto/x509roots/fallback"
)

// sbom lists what the executables and the image contain. It reads the modules from the executables, so those that only
// tests and tools need are not among them.
func (r release) sbom(out string, executables []string) error {
	components, err := embedded()
	if err != nil {
		return err
	}
	product := component(packageurl.TypeGolang, rootModule, r.version)
	for _, executable := range executables {
		info, err := buildinfo.ReadFile(executable)
		if err != nil {
			return err
		}
		components = append(components, component(packageurl.TypeGolang, "stdlib", strings.TrimPrefix(info.GoVersion, "go")))
		for _, m := range info.Deps {
			components = append(components, component(packageurl.TypeGolang, m.Path, m.Version))
		}
	}
	product.Type, product.Licenses = cdx.ComponentTypeApplication, &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}}
	unique := map[string]cdx.Component{}
	for _, c := range components {
		unique[c.BOMRef] = c
	}
	refs := slices.Sorted(maps.Keys(unique))
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.time.Format(time.RFC3339), Component: &product}
	bom.Components, bom.Dependencies = &[]cdx.Component{}, &[]cdx.Dependency{{Ref: product.BOMRef, Dependencies: &refs}}
	for _, ref := range refs {
		*bom.Components = append(*bom.Components, unique[ref])
	}
	var b bytes.Buffer
	if err := cdx.NewBOMEncoder(&b, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6); err != nil {
		return err
	}
	return os.WriteFile(out, b.Bytes(), 0o644)
}

func component(kind, name, version string) cdx.Component {
	i := strings.LastIndex(name, "/")
	url := packageurl.NewPackageURL(kind, name[:max(i, 0)], name[i+1:], version, nil, "").ToString()
	return cdx.Component{Type: cdx.ComponentTypeLibrary, BOMRef: url, PackageURL: url, Name: name, Version: version}
}

// embedded returns the components that the executables' build information lacks.
func embedded() ([]cdx.Component, error) {
	script, err := os.ReadFile(chartLibrary)
	if err != nil {
		return nil, err
	}
	version := regexp.MustCompile(`^[^\n]*\(v([\d.]+)\)`).FindSubmatch(script)
	if version == nil {
		return nil, fmt.Errorf("the first line of %s has no version", chartLibrary)
	}
	if own, ok := debug.ReadBuildInfo(); ok {
		for _, m := range own.Deps {
			if m.Path == rootsModule {
				roots := component(packageurl.TypeGolang, m.Path, m.Version)
				roots.Description = "Mozilla's root certificates, in the image only"
				return []cdx.Component{component(packageurl.TypeNPM, "uplot", string(version[1])), roots}, nil
			}
		}
	}
	return nil, errors.New("pack was built without module information")
}
