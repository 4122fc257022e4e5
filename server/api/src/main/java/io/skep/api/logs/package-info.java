/** The search in the logs of all nodes, including those of removed tasks. */
@NullMarked
package io.skep.api.logs;

import org.jspecify.annotations.NullMarked;
