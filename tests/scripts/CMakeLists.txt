# The static checks, and tests of the scripts that run tests and checks.
synod_script_test(static_checks COMMAND /usr/bin/python3 -B ${PROJECT_SOURCE_DIR}/scripts/lint/main.py --build ${PROJECT_BINARY_DIR}
  COST 100 TIMEOUT 1800)
synod_script_test(static_checks_test COMMAND static_checks_test.py)
synod_script_test(runner_test COMMAND runner_test.py SERVERS)
synod_script_test(command_reference_test COMMAND command_reference_test.py)

# What scripts/lint.sh builds for clang-tidy.
add_custom_target(generated_headers)
add_dependencies(generated_headers synod_proto broker_protocol)
