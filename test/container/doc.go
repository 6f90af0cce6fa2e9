// Package container tests the image, the compose files and the Helm chart. Its tests need Linux, root and the build tag
// integration.
//
// They need no Docker engine. The image is unpacked with skopeo and umoci, and runs under runc. The tests supply what an
// engine would: a network with names and published ports (network_test.go), containers and volumes (container_test.go),
// and the reading of a compose file (compose_test.go). They also run the manual and the Testcontainers modules on a
// Podman of their own.
//
// The chart runs on a real Kubernetes, which each test starts for itself (kubernetes_test.go). Its kubelet and containerd
// have their own namespaces, and cannot change the kernel's settings (kubelet_test.go).
package container
