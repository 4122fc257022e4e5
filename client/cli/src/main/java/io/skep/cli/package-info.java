/** The {@code skep} command line tool, for the features that the docker CLI does not cover. */
@NullMarked
package io.skep.cli;

import org.jspecify.annotations.NullMarked;
