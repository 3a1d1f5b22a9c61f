# Installing, the Debian packages, and the client in other projects. Each script uses the finished build tree, builds nothing in it,
# and changes nothing outside its own directories.
if(SYNOD_SANITIZER)
  return()
endif()

foreach(name install debian fetch_content)
  add_test(NAME packaging_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(packaging_${name} PROPERTIES TIMEOUT 900 LABELS "script;full" ENVIRONMENT "SYNOD_BUILD_DIR=${PROJECT_BINARY_DIR}")
endforeach()
