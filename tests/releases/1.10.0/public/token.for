read register:browser
