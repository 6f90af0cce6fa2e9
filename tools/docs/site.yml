# The manual's site, for Zensical in the format of MkDocs. `make docs` builds it from the Markdown files of docs.
site_name: Quorate
site_description: A Kafka-compatible broker whose consensus is a plugin
use_directory_urls: false # so that any web server can serve the files
extra_css: [site.css]

theme:
  font: false # the site loads nothing from other hosts
  features: [navigation.tabs, navigation.footer, navigation.path, navigation.top, content.code.copy, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to light mode}

markdown_extensions:
  - tables
  - stacked_tables
  - pymdownx.highlight: {line_spans: __span, pygments_lang_class: true}
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # GitHub's anchors

# stage.py reads two more kinds of entry: FOLDER/ lists the pages of a folder, and source/PATH is a page outside docs.
# It leaves the pages for contributors out of the search.
nav:
  - User manual:
      - Home: README.md
      - Start:
          - Is Quorate for you?: evaluating.md
          - Install: operations/install.md
          - Tutorial: tutorial.md
          - Concepts: concepts.md
      - Choose a backend:
          - In the config file: choosing.md
          - Switch a running cluster: operations/switching.md
          - Put topics on a backend: operations/replication.md
          - Run a plugin: plugins/running.md
      - Write a plugin:
          - Start here: plugins/README.md
          - "Tutorial: break Raft, and mend it": plugins/tutorial.md
          - "Tutorial: a backend on PostgreSQL": plugins/tutorial-postgresql.md
          - Any language, in lines of JSON: plugins/lines.md
          - Use an external store: plugins/stores.md
          - Wrap a library: plugins/libraries.md
          - Other algorithms: plugins/algorithms.md
          - Replicate topics: plugins/topics.md
          - The Go SDK: source/plugins/README.md
          - Simulate: plugins/simulation.md
          - Verify: plugins/verify.md
          - Debug: plugins/debugging.md
          - Examples:
              - Rust: source/plugins/examples/rust/README.md
              - Omni-Paxos: source/plugins/examples/omnipaxos/README.md
      - Compare backends:
          - Run a comparison: compare.md
          - Results: backends.md
          - Beside Kafka: performance.md
      - Use:
          - Everyday commands: operations/everyday.md
          - Web console: console.md
          - Test your applications: testing-applications.md
          - Move from Kafka: operations/mirroring.md
          - Transactions: operations/transactions.md
          - Share groups: operations/share-groups.md
          - Compacted topics: operations/compaction.md
          - Schemas: operations/schemas.md
          - Racks and client metrics: operations/clients.md
      - Operate:
          - Checklist: operations/production.md
          - Deploy:
              - Sizing: operations/sizing.md
              - systemd: operations/service.md
              - Containers: operations/containers.md
              - Kubernetes: operations/kubernetes.md
              - Two sites: operations/two-sites.md
          - Secure:
              - A secure cluster: security.md
              - Certificates: operations/certificates.md
              - ACLs: operations/acls.md
              - Quotas: operations/quotas.md
          - Back up and restore: operations/backup.md
          - Upgrade: operations/upgrade.md
          - Changelog: source/CHANGELOG.md
          - Add and remove nodes: operations/membership.md
          - Rebalance: operations/balancing.md
          - Durability: operations/durability.md
          - Tiered storage: operations/tiered-storage.md
          - The metadata log: operations/consensus.md
      - Troubleshoot:
          - By symptom and message: troubleshooting.md
          - Half-broken nodes: operations/half-broken.md
          - A full disk: operations/full-disk.md
          - Wrong clocks: operations/clocks.md
          - Damaged records: operations/damage.md
          - Set-aside records: operations/aside.md
          - Repair a stopped cluster: operations/repair.md
      - Reference:
          - Commands: reference/commands/
          - Connection flags: reference/connection.md
          - Config file: reference/config.md
          - Kafka settings: operations/settings.md
          - Metrics: operations/metrics.md
          - Guarantees: guarantees.md
          - Compatibility: compatibility.md
          - Plugin contract: plugins/contract.md
          - Plugin handshake: plugins/handshake.md
          - Plugin calls: plugins/rpc/
  - For contributors:
      - Overview: internals.md
      - Contributing: source/.github/CONTRIBUTING.md
      - Architecture: architecture.md
      - Words of the code: vocabulary.md
      - Tests: testing.md
      - Simulation: simulation.md
      - Planted bugs: planted-bugs.md
      - How backends are compared: compare-method.md
      - Formats: formats/
      - Decisions: adr/
