/** Deploys one commit of a followed repository, in a child process of the leader's daemon. */
@NullMarked
package io.skep.compose.commit;

import org.jspecify.annotations.NullMarked;
