# protoc-gen-go comes from go.mod, so that generated code and runtime have the same version; protoc-gen-go-grpc comes
# from tools/go.mod. Nothing is fetched from a plugin registry.
version: v2
plugins:
  - local: ["go", "run", "google.golang.org/protobuf/cmd/protoc-gen-go"]
    out: .
    opt: module=github.com/quorate/quorate
  - local: ["go", "tool", "-modfile=tools/go.mod", "protoc-gen-go-grpc"]
    out: .
    opt: module=github.com/quorate/quorate
