# Installing, the Debian packages, and the client in other projects. Each script uses the finished build tree, builds nothing in it,
# and changes nothing outside its own directories.
if(SYNOD_SANITIZER)
  return()
endif()

set(sources ${client_sources} CMakeLists.txt coordinator/CMakeLists.txt scripts/cmake)
set(options SERVERS LABELS full disk TIMEOUT 900 PROGRAMS synod-coordinator synod-broker synod
  INPUTS ${sources} scripts/packaging scripts/package.sh scripts/cluster.sh README.md docs)
synod_script_test(packaging_install COMMAND install_test.py ${options})
synod_script_test(packaging_debian COMMAND debian_test.py ${options} COST 60)
synod_script_test(packaging_dpkg COMMAND dpkg_test.py ${options} COST 60 LABELS root)
add_dependencies(server_tests installable)
add_dependencies(release_tests installable)
synod_script_test(packaging_fetch_content COMMAND fetch_content_test.py SERVERS LABELS full TIMEOUT 900 COST 80
  ENSEMBLE_ONLY PROGRAMS synod-coordinator synod INPUTS ${sources} docs/client.md)
synod_script_test(packaging_entrypoint COMMAND entrypoint_test.py SERVERS LABELS full root COST 25 PROGRAMS synod-coordinator synod-broker
  INPUTS scripts/packaging/container scripts/packaging/config)
