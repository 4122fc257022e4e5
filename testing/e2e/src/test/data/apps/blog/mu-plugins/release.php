<?php
header('X-Release: one, ' . ini_get('upload_max_filesize'));
