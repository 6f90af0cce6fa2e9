# One buf module per folder that holds a .proto; the generated Go is checked in beside it. Regenerate with `make
# generate`. Field numbers are permanent, which `make breaking` checks against tools/proto/baseline.yaml.
version: v2
modules:
  - path: .
    includes:
      - consensus/consensuspb
      - core/cluster/metadata/metadatapb
lint:
  use:
    - STANDARD
  except:
    # The file is next to its Go package, not in a tree of proto packages.
    - PACKAGE_DIRECTORY_MATCH
    # consensus.v1.Consensus, as other plugin protocols name their only service.
    - SERVICE_SUFFIX
    # A stream's messages are named for what they carry: SnapshotPart, Event.
    - RPC_REQUEST_STANDARD_NAME
    - RPC_RESPONSE_STANDARD_NAME
    - RPC_REQUEST_RESPONSE_UNIQUE
breaking:
  use:
    # Old and new versions stay wire compatible.
    - WIRE
    # Others build against the contract: nothing is renamed or removed.
    - FIELD_NO_DELETE
    - FIELD_SAME_NAME
    - ENUM_VALUE_NO_DELETE
    - ENUM_VALUE_SAME_NAME
    - RPC_NO_DELETE
    - PACKAGE_SERVICE_NO_DELETE
    - PACKAGE_MESSAGE_NO_DELETE
    - PACKAGE_ENUM_NO_DELETE
  ignore_only:
    # Only this repository reads the metadata records, so only their encoding matters.
    FIELD_NO_DELETE: [core/cluster/metadata/metadatapb]
    FIELD_SAME_NAME: [core/cluster/metadata/metadatapb]
    ENUM_VALUE_NO_DELETE: [core/cluster/metadata/metadatapb]
    ENUM_VALUE_SAME_NAME: [core/cluster/metadata/metadatapb]
    PACKAGE_MESSAGE_NO_DELETE: [core/cluster/metadata/metadatapb]
    PACKAGE_ENUM_NO_DELETE: [core/cluster/metadata/metadatapb]
