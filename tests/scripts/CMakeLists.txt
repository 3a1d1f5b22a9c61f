# The static checks, and tests of the scripts that run tests and checks.
synod_script_test(static_checks COMMAND ${SYNOD_PYTHON} -B ${PROJECT_SOURCE_DIR}/scripts/lint/main.py --build ${PROJECT_BINARY_DIR}
  LABELS static INPUTS . COST 100 TIMEOUT 7200 ENVIRONMENT SYNOD_LINT_CHANGED_ONLY=0 SHARE SYNOD_LINT_CHANGED_ONLY=1)
synod_script_test(static_checks_test COMMAND static_checks_test.py LABELS static
  INPUTS scripts/lint scripts/lint.sh .clang-format .clang-tidy coordinator/server/console/ui coordinator/server/console/openapi.yaml)
synod_script_test(runner_test COMMAND runner_test.py SERVERS ENSEMBLE_ONLY PROGRAMS synod-coordinator synod
  INPUTS scripts/cluster.sh scripts/requirements.sh tests/interop/curator
         tests/interop/curator/curator_test.py tests/interop/kazoo/kazoo_test.py tests/overload/overload_test.py)
synod_script_test(remembering_test COMMAND remembering_test.py INPUTS scripts/run_tests.py scripts/packages.sh scripts/testing tests/functions.cmake
  tests/interop/CMakeLists.txt tests/operations/CMakeLists.txt)
synod_script_test(command_reference_test COMMAND command_reference_test.py PROGRAMS synod INPUTS docs/reference/commands.md scripts/packaging/manuals)

# What scripts/lint.sh builds for clang-tidy.
add_custom_target(generated_headers)
add_dependencies(generated_headers synod_proto broker_protocol)
synod_script_test(manual_test COMMAND manual_test.py INPUTS README.md docs coordinator broker scripts/packaging)
synod_script_test(tour_script_test COMMAND tour_script_test.py SERVERS PROGRAMS synod-coordinator synod-broker synod
  INPUTS scripts/tour.sh scripts/cluster.sh docs/tutorial.md)
synod_script_test(qualify_test COMMAND qualify_test.py INPUTS scripts/qualify.sh)
synod_script_test(warming_test COMMAND warming_test.py INPUTS scripts/bench/warming.py)
