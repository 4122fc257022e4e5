/** Jobs and their runs. */
@NullMarked
package io.skep.apitypes.job;

import org.jspecify.annotations.NullMarked;
