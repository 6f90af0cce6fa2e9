// Package container tests the image, the compose files and the Helm chart. Its tests need Linux, root and the build tag
// integration.
//
// They need no Docker engine and no Kubernetes. The image is unpacked with skopeo and umoci, and runs under runc. The
// tests supply what an engine would: a network with names and published ports (network_test.go), containers and volumes
// (container_test.go), and the reading of a compose file (compose_test.go) or of a StatefulSet (pods_test.go).
// The tests also run the manual and the Testcontainers modules on a Podman of its own.
package container
