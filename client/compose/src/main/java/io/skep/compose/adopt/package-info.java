/** Turns the projects that Docker Compose runs on a host into stacks. */
@NullMarked
package io.skep.compose.adopt;

import org.jspecify.annotations.NullMarked;
