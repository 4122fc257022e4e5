/** The logs of tasks and daemons. */
@NullMarked
package io.skep.apitypes.log;

import org.jspecify.annotations.NullMarked;
