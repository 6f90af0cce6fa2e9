package main

import (
	"bytes"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"time"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// runConfig says how the image runs. configs/container/Dockerfile says the same, and a test compares them.
func runConfig() v1.Config {
	return v1.Config{
		User:         fmt.Sprintf("%d:%[1]d", nodeUser), // numbers, so that Kubernetes can tell that it is not root
		Env:          []string{"PATH=/usr/local/bin:/usr/bin", "QUORATE_CONTAINER=true"},
		WorkingDir:   "/tmp",
		Entrypoint:   []string{entrypoint},
		Cmd:          []string{"serve"},
		Volumes:      map[string]struct{}{"/var/lib/quorate": {}},
		ExposedPorts: map[string]struct{}{"9092/tcp": {}, "9644/tcp": {}},
		StopSignal:   "SIGTERM",
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "/usr/bin/quorate", "probe"},
			Interval: 5 * time.Second, Timeout: 5 * time.Second, StartPeriod: 2 * time.Minute, Retries: 6,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "Quorate",
			"org.opencontainers.image.description": "A Kafka-compatible broker whose consensus is a plugin",
			"org.opencontainers.image.licenses":    "Apache-2.0",
		},
	}
}

// image writes an OCI archive that holds one image, with a platform for each executable.
func (r release) image(out, name string, executables []string) error {
	named, err := reference.ParseDockerRef(name)
	tagged, ok := named.(reference.NamedTagged)
	if err != nil || !ok {
		return fmt.Errorf("%q is not the name of an image, such as quorate:latest", name)
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	var images []v1.Image
	for _, executable := range executables {
		img, platform, err := r.platformImage(executable)
		if err != nil {
			return err
		}
		images = append(images, img)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: img, Platform: platform})
	}
	files, err := layoutFiles(mutate.Annotations(index, r.annotations()).(v1.ImageIndex), tagged) //nolint:errcheck // it returns its argument's type
	if err != nil {
		return err
	}
	classic, err := dockerManifest(images[0], tagged)
	if err != nil {
		return err
	}
	f, err := os.Create(out)
	if err != nil {
		return err
	}
	return errors.Join(r.writeTar(f, append(files, classic)), f.Close())
}

func (r release) annotations() map[string]string {
	return map[string]string{"org.opencontainers.image.version": r.version}
}

func (r release) platformImage(executable string) (v1.Image, *v1.Platform, error) {
	info, err := buildinfo.ReadFile(executable)
	if err != nil {
		return nil, nil, err
	}
	config := &v1.ConfigFile{OS: setting(info, "GOOS"), Architecture: setting(info, "GOARCH"), Created: v1.Time{Time: r.time}, Config: runConfig()}
	config.RootFS.Type = "layers"
	layer, err := r.layer(executable)
	if err != nil {
		return nil, nil, err
	}
	img, err := mutate.ConfigFile(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), config)
	if err != nil {
		return nil, nil, err
	}
	img, err = mutate.Append(img, mutate.Addendum{Layer: layer, History: v1.History{Created: config.Created, CreatedBy: "make image"}})
	return img, config.Platform(), err
}

func setting(info *buildinfo.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

func (r release) layer(executable string) (v1.Layer, error) {
	files, err := rootFiles(executable)
	if err != nil {
		return nil, err
	}
	content, err := r.tarGzip(files)
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
}

// layoutFiles returns an OCI image layout.
func layoutFiles(index v1.ImageIndex, name reference.NamedTagged) ([]entry, error) {
	dir, err := os.MkdirTemp("", "image")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	p, err := layout.Write(dir, empty.Index)
	if err != nil {
		return nil, err
	}
	// Docker and containerd name a loaded image by the first annotation, and Podman by either.
	names := map[string]string{"io.containerd.image.name": name.String(), "org.opencontainers.image.ref.name": name.Tag()}
	if err := p.AppendIndex(index, layout.WithAnnotations(names)); err != nil {
		return nil, err
	}
	files, err := collect(dir, ".")
	if err != nil {
		return nil, err
	}
	files = files[1:] // the directory itself
	for i := range files {
		if !files[i].isDir() {
			files[i].mode = 0o644 // the library makes some of them executable
		}
	}
	return files, nil
}

// dockerManifest returns the file by which Docker's classic image store loads an archive. That store keeps one platform.
func dockerManifest(img v1.Image, name reference.Named) (entry, error) {
	m, err := img.Manifest()
	if err != nil {
		return entry{}, err
	}
	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	content, err := json.Marshal(tarball.Manifest{{Config: blob(m.Config), RepoTags: []string{reference.FamiliarString(name)}, Layers: []string{blob(m.Layers[0])}}})
	return entry{name: "manifest.json", mode: 0o644, content: content}, err
}
