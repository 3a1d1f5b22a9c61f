# The console's API, pages and commands against real servers. Each NAME_test.py is a suite.
file(GLOB scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
foreach(script ${scripts})
  string(REGEX REPLACE "_test\\.py$" "" name ${script})
  synod_script_test(console_${name} COMMAND ${script} SERVERS LABELS full COST 30)
endforeach()
