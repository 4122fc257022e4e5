/** Command routing to the leader, and the execution of the control loop there. */
@NullMarked
package io.skep.manager.leader;

import org.jspecify.annotations.NullMarked;
