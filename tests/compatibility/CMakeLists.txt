# What earlier releases stored and offered must keep working (docs/compatibility.md). The tests use different ports.
add_test(NAME compatibility_stored_data COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/stored_data_test.py $<TARGET_FILE:wall_clock>)
add_test(NAME compatibility_interfaces COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/interfaces_test.py ${CMAKE_BINARY_DIR}/proto)
set_tests_properties(compatibility_stored_data compatibility_interfaces
  PROPERTIES TIMEOUT 360 LABELS script ENVIRONMENT "SYNOD_BIN_DIR=${CMAKE_BINARY_DIR}/bin")
