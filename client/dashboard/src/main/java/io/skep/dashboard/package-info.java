/** The page of a cluster for a browser on this machine: its files, and the way to the API for them alone. */
@NullMarked
package io.skep.dashboard;

import org.jspecify.annotations.NullMarked;
