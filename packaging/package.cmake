# The Debian package, by CPack: `./dev package`. It has the files of an installation to /usr, and conffiles in /etc.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME chainring)
set(CPACK_PACKAGE_VENDOR "Chainring")
set(CPACK_PACKAGE_CONTACT "The Chainring authors <chainring@example.org>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed cache that speaks the Redis protocol")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
  "Chainring replicates every write synchronously, reshards while it serves, and
has locks with fencing tokens. Any Redis client works with it.
.
`chainring up` starts a cluster on one machine. The package includes systemd
units and configuration files for several machines. It enables no unit.")
set(CPACK_SET_DESTDIR ON)  # so that units name the places where the files will be
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "redis-tools, prometheus")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
  ${CMAKE_CURRENT_LIST_DIR}/debian/conffiles
  ${CMAKE_CURRENT_LIST_DIR}/debian/postinst
  ${CMAKE_CURRENT_LIST_DIR}/debian/prerm
  ${CMAKE_CURRENT_LIST_DIR}/debian/postrm)
include(CPack)
