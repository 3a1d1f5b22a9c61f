# What earlier releases stored and offered must keep working (docs/upgrades.md).
synod_script_test(compatibility_stored_data COMMAND stored_data_test.py $<TARGET_FILE:wall_clock> SERVERS)
synod_script_test(compatibility_interfaces COMMAND interfaces_test.py ${PROJECT_BINARY_DIR}/proto SERVERS)
