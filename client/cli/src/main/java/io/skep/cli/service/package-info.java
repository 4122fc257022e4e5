/** The commands on services, and the resolution of the names that they take. */
@NullMarked
package io.skep.cli.service;

import org.jspecify.annotations.NullMarked;
