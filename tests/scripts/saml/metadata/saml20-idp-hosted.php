<?php
$metadata['urn:bell:office'] = [
    'host' => '__DEFAULT__',
    'privatekey' => 'office.key',
    'certificate' => 'office.pem',
    'auth' => 'office',
];
