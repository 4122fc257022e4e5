/** The container runtime of a node: cgroups, devices, disk space and outages. */
@NullMarked
package io.skep.e2e.container;

import org.jspecify.annotations.NullMarked;
