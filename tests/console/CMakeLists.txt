# The console's API, pages and commands against real servers.
set(with_brokers topics browser_topics)
set(ensemble_options INPUTS coordinator/server/inspect/health.cc docs/migration.md docs/runbooks.md docs/troubleshooting.md)
synod_script_folder(COST 30 LABELS asan_long INPUTS coordinator/server/console/openapi.yaml)
