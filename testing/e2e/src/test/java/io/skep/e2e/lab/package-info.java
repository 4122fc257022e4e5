/** Hosts in network namespaces, their clusters, and the helpers that tests of all areas share. */
@NullMarked
package io.skep.e2e.lab;

import org.jspecify.annotations.NullMarked;
